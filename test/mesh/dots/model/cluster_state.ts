/**
 * Immutable states of a cluster of three replicas, their possible steps and their invariants.
 *
 * The network and the backups never forget: every earlier process state remains a source of commits,
 * pull replies and journals. This covers loss, delay, reordering and duplication without extra steps.
 *
 * @module
 */
import assert from "node:assert/strict";

import { exceedsVersions } from "../../../../lib/version_vector.ts";
import { type Message, ProcessState } from "./process_state.ts";
import type { Replica } from "./replica.ts";
import { type Command, expectedValues, survivors } from "./specification.ts";

/** Arguments for `tombstones.trim`: keep nothing, or only the most recent removal. */
const TRIM_SIZES = [0, 2];

export interface Scope {
  readonly keys: readonly string[];
  /** If true, committing is a separate step, so operations coalesce and overlap with merges. */
  readonly defersCommits: boolean;
}

export interface Step {
  readonly replica: number;
  readonly action: string;
  /** For a message or journal, the number of the step whose result it comes from. */
  readonly source?: number;
  run(): ProcessState;
}

export class ClusterState {
  readonly #replicas: readonly ProcessState[];
  /** The empty state, followed by the result of each step. */
  readonly #past: readonly ProcessState[];

  static initial(implementation: typeof Replica): ClusterState {
    const empty = ProcessState.empty(implementation);
    return new ClusterState([empty, empty, empty], [empty]);
  }

  private constructor(replicas: readonly ProcessState[], past: readonly ProcessState[]) {
    this.#replicas = replicas;
    this.#past = past;
  }

  /** Identity of the running processes, regardless of which replica runs which. */
  get replicasKey(): string {
    return sortedIds(this.#replicas);
  }

  /** Identity of the state, regardless of the order of replicas and of independent steps. */
  get key(): string {
    return [this.replicasKey, sortedIds(new Set(this.#past))].join("/");
  }

  *steps(scope: Scope): Generator<Step, void> {
    for (const [replica, state] of this.#replicas.entries()) {
      // Replicas in the same state have symmetric steps.
      if (this.#replicas.indexOf(state) < replica) continue;
      yield* this.#localSteps(replica, state, scope);
      yield* this.#transferSteps(replica, state);
    }
  }

  /** Returns the state after a step, which is this state if the step has no effect. */
  after(step: Step): ClusterState {
    const state = step.run();
    if (state === this.#replicas[step.replica]) return this;
    return new ClusterState(this.#replicas.with(step.replica, state), [...this.#past, state]);
  }

  /** Compares the most recent process state with all earlier ones. */
  checkContexts(): void {
    const latest = this.#past.at(-1)!;
    for (const other of this.#past) {
      checkPair(latest, other);
      checkPair(other, latest);
    }
  }

  /** Checks each pull that one earlier state begins to answer and another one finishes. */
  checkResumedPulls(): void {
    const latest = this.#past.at(-1)!;
    const states = this.#past.filter(({ history }) => history.isCommitted);
    for (const requester of states)
      for (const first of states)
        for (const second of states)
          if (requester === latest || first === latest || second === latest)
            requester.checkResumedPull(first.replyTo(requester), second.replyTo(requester));
  }

  /** Checks that the replicas converge to the specified values when they pull along a ring. */
  checkFullSync(): void {
    const seen = new Set(this.#replicas.flatMap(({ history }) => [...history.seen]));
    const [a, b, c] = this.#replicas.map((state) => state.rebuild()) as [Replica, Replica, Replica];
    for (const replica of [a, b, c]) replica.commit();
    for (const [from, to] of [
      [a, b],
      [b, c],
      [c, a],
      [a, b],
    ] as const) {
      const reply = from.deltaSince(to.context.versions);
      assert(to.canMerge(reply), "a pull reply was rejected");
      to.merge(reply);
    }
    assert.deepEqual(a.values(), expectedValues(seen));
    for (const other of [b, c]) {
      assert.equal(other.dots(), a.dots(), "entries differ after a full sync");
      assert.equal(other.context.digest, a.context.digest, "digests differ after a full sync");
    }
  }

  *#localSteps(replica: number, state: ProcessState, scope: Scope): Generator<Step, void> {
    for (const command of enabledCommands(state, scope)) {
      const run = (): ProcessState => {
        const next = state.perform(
          command,
          state.history.writer || this.#newWriter(state, command),
        );
        return scope.defersCommits ? next : next.commit();
      };
      yield { replica, action: `${command.kind} ${command.key}`, run };
    }
    yield { replica, action: "commit", run: () => state.commit() };
    yield { replica, action: "save", run: () => state.save() };
    for (const size of TRIM_SIZES)
      yield { replica, action: "collect", run: () => state.collect(size) };
  }

  *#transferSteps(replica: number, state: ProcessState): Generator<Step, void> {
    const requests = new Map([...state.history.earlier, state].map((each) => [each.digest, each]));
    for (const [source, other] of this.#past.entries()) {
      const step = (action: string, run: Step["run"]): Step => ({ replica, action, source, run });
      const { pushed, history } = other;
      yield step(other === state ? "restart" : "restore journal", () =>
        this.#replay(history.journal),
      );
      if (!history.isCommitted) continue;
      yield step("restore snapshot", () => this.#replay([other.replyTo(this.#past[0]!)]));
      if (pushed) yield step("receive commit", () => state.receive(pushed));
      for (const request of requests.values())
        yield step("receive pull reply", () => state.receive(other.replyTo(request)));
    }
  }

  #replay(journal: readonly Message[]): ProcessState {
    return journal.reduce((state, record) => {
      const next = state.receive(record);
      assert(next.hasSeen(record.seen), "a journal record was rejected");
      return next;
    }, this.#past[0]!);
  }

  /** Names a writer after its first operation, so that symmetric states use the same names. */
  #newWriter(state: ProcessState, { kind }: Command): string {
    for (let copy = 0; ; copy++) {
      const writer = `${state.id}${kind[0]}${copy}`;
      if (this.#past.every(({ history }) => history.writer !== writer)) return writer;
    }
  }
}

function* enabledCommands(state: ProcessState, { keys }: Scope): Generator<Command, void> {
  const present = new Set(survivors(state.history.seen).map(({ key }) => key));
  for (const key of keys) {
    yield { kind: "write", key };
    if (present.has(key)) yield { kind: "delete", key };
  }
  yield { kind: "increment", key: "counter" };
  if (present.has("counter")) yield { kind: "reset", key: "counter" };
}

function checkPair(a: ProcessState, b: ProcessState): void {
  const isAhead = exceedsVersions(a.context, b.context);
  assert.equal(exceedsVersions(a.heads, b.context), isAhead, "heads do not summarize the context");
  const isEqual = !isAhead && !exceedsVersions(b.context, a.context);
  assert.equal(a.digest === b.digest, isEqual, "the digest does not identify the context");
  if (!a.history.isCommitted || !b.history.isCommitted) return;
  assert.equal(b.hasSeen(a.history.seen), !isAhead, "the context is not exact");
  if (isEqual) assert.equal(a.dots, b.dots, "equal contexts have different entries");
}

function sortedIds(states: Iterable<ProcessState>): string {
  return Array.from(states, ({ id }) => id)
    .sort((a, b) => a - b)
    .join();
}
