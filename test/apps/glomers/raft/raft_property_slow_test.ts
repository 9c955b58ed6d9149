/**
 * Tests Raft with random faults: election safety, leader completeness, state machine safety, read
 * freshness and recovery.
 */
import { describe, expect, it } from "vitest";

import { randomBelow, seededRandom } from "../../../../lib/random.ts";
import type { Random } from "../../../../lib/random.ts";
import type { Json } from "../../../../lib/json.ts";
import { Cluster, HEARTBEAT_MS, ELECTION_MS_MAX, type Member } from "./raft_fixture.ts";
import { runs } from "../../../support/runs.ts";

const SEEDS = runs(30, 100);
const STEPS = 3000;
/** Maximum number of in-flight messages; the oldest are dropped. */
const NETWORK_MAX = 60;

/** Applies random actions to a cluster and checks the invariants after each one. */
class Fuzzer {
  readonly cluster: Cluster;
  readonly #random: Random;
  readonly #leaders = new Map<number, string>();
  /** Longest command sequence applied by any member. */
  readonly #commands: Json[] = [];
  committed = 0;
  /** Number of reads already checked, per member instance. */
  readonly #seen = new WeakMap<Member, number>();
  /** Maps each read's ticket to the highest commit index at the time the read was requested. */
  readonly #readFloors = new Map<string, number>();
  #proposed = 0;
  reads = 0;

  constructor(seed: string, ids: readonly string[]) {
    this.#random = seededRandom(seed);
    this.cluster = new Cluster(ids, { logMax: 8, random: this.#random });
  }

  step(): void {
    const { cluster } = this;
    const id = this.#pick(cluster.ids);
    const roll = this.#random();
    if (roll < 0.7) this.#deliverOne();
    else if (roll < 0.85) {
      cluster.nowMs += this.#random() * HEARTBEAT_MS;
      cluster.act(id, ({ raft }) => raft.tick(cluster.nowMs));
    } else if (roll < 0.92) cluster.propose(id, `c${++this.#proposed}`);
    else if (roll < 0.97) this.#read(id);
    else if (roll < 0.98) this.#partitionRandomly();
    // Occasionally restart the whole cluster.
    else if (roll < 0.985) for (const each of cluster.ids) cluster.kill(each);
    else if (roll < 0.995) cluster.kill(id);
    else cluster.nowMs += ELECTION_MS_MAX;
    cluster.network.splice(0, cluster.network.length - NETWORK_MAX);
    this.check();
  }

  check(): void {
    for (const member of this.cluster.members.values()) {
      this.#checkCommitted(member);
      this.#checkReads(member);
    }
    for (const id of this.cluster.leaders) this.#checkLeader(id);
  }

  #checkCommitted(member: Member): void {
    const { commit, applied } = member.raft.state;
    assertThat(applied === commit, `${member.id} must apply all committed entries`);
    this.committed = Math.max(this.committed, commit);
    for (let i = this.#commands.length; i < member.applied.length; i++)
      this.#commands.push(member.applied[i]!);
    this.#checkPrefix(member.applied, member.applied.length, `the applied log of ${member.id}`);
  }

  #checkPrefix(commands: readonly Json[], length: number, description: string): void {
    for (let i = 0; i < length; i++)
      if (commands[i] !== this.#commands[i])
        throw new Error(
          `${description} diverges: got ${asText(commands[i])}, expected ${asText(this.#commands[i])}`,
        );
  }

  #checkReads(member: Member): void {
    const seen = this.#seen.get(member) ?? 0;
    for (const [ticket, index] of member.readable.slice(seen)) {
      this.reads += 1;
      const floor = this.#readFloors.get(ticket)!;
      assertThat(
        index >= floor,
        `read ${ticket} must have an index of at least ${floor}, got ${index}`,
      );
    }
    this.#seen.set(member, member.readable.length);
  }

  #checkLeader(id: string): void {
    const member = this.cluster.of(id);
    const { term, state } = member.raft;
    const known = this.#leaders.get(term);
    if (known === id) return;
    assertThat(known === undefined, `term ${term} has two leaders: ${known} and ${id}`);
    this.#leaders.set(term, id);
    const rest = state.log.from(state.applied + 1).map(({ command }) => command);
    const all = [...member.applied, ...rest.filter((command) => command !== null)];
    this.#checkPrefix(all, this.#commands.length, `the log of ${id}, leader of term ${term},`);
  }

  #deliverOne(): void {
    const { network, isolated } = this.cluster;
    const at = randomBelow(this.#random, network.length);
    const sent = network[at];
    if (sent === undefined) return;
    const roll = this.#random();
    // Leave 10% of messages in the queue to duplicate them.
    if (roll < 0.9) network.splice(at, 1);
    const { from, to, message } = sent;
    if (roll < 0.05 || isolated.has(from) || isolated.has(to)) return;
    this.cluster.act(to, ({ raft }) => raft.receive(from, message, this.cluster.nowMs));
  }

  #read(id: string): void {
    const ticket = `r${this.#readFloors.size}`;
    this.#readFloors.set(ticket, this.committed);
    this.cluster.act(id, ({ raft }) => void raft.read(ticket, this.cluster.nowMs));
  }

  #partitionRandomly(): void {
    const { isolated, ids } = this.cluster;
    isolated.clear();
    for (let count = randomBelow(this.#random, ids.length); count > 0; count--)
      isolated.add(this.#pick(ids));
  }

  #pick<T>(of: readonly T[]): T {
    return of[randomBelow(this.#random, of.length)]!;
  }
}

function asText(command: Json | undefined): string {
  return JSON.stringify(command) ?? "nothing";
}

function assertThat(holds: boolean, description: string): void {
  if (!holds) throw new Error(description);
}

describe.each(["a", "abc", "abcd", "abcde"])("Raft with members %s", (names) => {
  const ids = names.split("");
  it("preserves safety under random faults and makes progress once the faults stop", () => {
    let committed = 0;
    let reads = 0;
    for (let seed = 1; seed <= SEEDS; seed++) {
      const fuzzer = new Fuzzer(`${seed}`, ids);
      for (let step = 0; step < STEPS; step++) fuzzer.step();
      const { cluster } = fuzzer;
      cluster.isolated.clear();
      for (let i = 0; i < 20 && cluster.leaders.length !== 1; i++) cluster.advance(ELECTION_MS_MAX);
      cluster.advance(ELECTION_MS_MAX);
      const leader = cluster.leaders[0]!;
      cluster.propose(leader, "last");
      cluster.advance(ELECTION_MS_MAX);
      fuzzer.check();
      const states = ids.map((id) => cluster.of(id).applied);
      for (const state of states) expect(state).toEqual(states[0]);
      expect(states[0]!.at(-1)).toBe("last");
      committed += fuzzer.committed;
      reads += fuzzer.reads;
    }
    // Make sure the runs did enough work for the checks to be meaningful.
    expect(committed).toBeGreaterThan(15 * SEEDS);
    expect(reads).toBeGreaterThan(3 * SEEDS);
  });
});
