/**
 * The protocol as a system of the simulated world, where robots also die, pause and return.
 */
import { expect, test } from "vitest";
import { DEFAULT_SCENARIO } from "../../../../coordinator/simulator/world/scenario.ts";
import { swarmScenario } from "../../../../coordinator/simulator/world/swarm.ts";
import { simulateSystem } from "../../../../coordinator/simulator/world/system/simulate_system.ts";
import type {
  Invariant,
  System,
  SystemNode,
  SystemEnvironment,
} from "../../../../coordinator/simulator/world/system/system.ts";
import { robotId } from "../../../../robots/engine/ids.ts";
import { randomBelow } from "../../../../robots/engine/random.ts";
import { Endpoint } from "../../../../robots/transport/datagrams/endpoint.ts";
import { Keyring } from "../../../../robots/transport/datagrams/keyring.ts";
import { RETRY_DEFAULTS } from "../../../../robots/transport/datagrams/pace.ts";
import { runs } from "../../../support/runs.ts";

/** Faults end after one and a half seconds; by this time all is repeated that can be. */
const LATE_MS = 10_000;

/** A message and who it was sent to. */
interface Sent {
  readonly to: string;
  readonly text: string;
}

/** One life. */
class Talker implements SystemNode<Uint8Array, number> {
  readonly received: string[] = [];
  /** Messages that it was told may be lost, as their receiver has died. */
  lost = 0;
  readonly endpoint: Endpoint;
  /** Long after all faults have ended. */
  isLate = false;
  readonly #name: string;
  readonly #others: readonly string[];
  #sent = 0;

  constructor({ id, ids, generation, send, ...environment }: SystemEnvironment<Uint8Array>) {
    const { random } = environment;
    this.#name = `${id}-${generation}`;
    this.#others = ids.filter((other) => other !== id);
    this.endpoint = new Endpoint({
      self: robotId(id),
      generation: String(generation),
      environment,
      keys: new Keyring(),
      retry: RETRY_DEFAULTS,
      randomBytes: (count) => Uint8Array.from({ length: count }, () => randomBelow(random, 256)),
      transmit: (datagram, address) => send(address, datagram),
      handlers: {
        message: (bytes) => this.received.push(Buffer.from(bytes).toString()),
        lost: (_to, count) => void (this.lost += count),
      },
      met() {},
    });
    environment.after(LATE_MS, () => (this.isLate = true));
    for (const other of this.#others) this.endpoint.learn(robotId(other), other);
  }

  receive(datagram: Uint8Array, from: string): void {
    this.endpoint.receive(datagram, from);
  }

  /** Sends the next message to one of the others, which the number picks. */
  operate(number: number): Sent {
    const to = this.#others[number % this.#others.length]!;
    const text = `${this.#name}: ${(this.#sent += 1)}`;
    void this.endpoint.send(robotId(to), Buffer.from(text));
    return { to, text };
  }
}

/** Knows which lives were there when something was sent. */
class EachArrivesOnce implements Invariant<Talker, number> {
  readonly name = "each_arrives_once";
  readonly #present = new Map<string, Talker>();
  readonly #sent: { readonly from: Talker; readonly to: Talker; readonly text: string }[] = [];

  stepped({ id, node }: { id: string; node: Talker }): string | undefined {
    this.#present.set(id, node);
    const times = new Set(node.received);
    return times.size === node.received.length ? undefined : `${id} received a message twice`;
  }

  operated({ node }: { node: Talker }, _number: number, result: unknown): undefined {
    const { to, text } = result as Sent;
    const receiver = this.#present.get(to);
    if (receiver !== undefined) this.#sent.push({ from: node, to: receiver, text });
  }

  ended(): string | undefined {
    const living = new Set(this.#present.values());
    const missing = this.#sent.filter(
      ({ from, to, text }) => living.has(from) && living.has(to) && !to.received.includes(text),
    );
    for (const [from, texts] of Map.groupBy(missing, (sent) => sent.from)) {
      if (texts.length > from.lost) return `neither arrived nor reported lost: ${texts[0]!.text}`;
    }
    return undefined;
  }
}

const system: System<Uint8Array, number, Talker> = {
  create: (environment) => new Talker(environment),
  operation: (random) => randomBelow(random, 100),
  invariants: () => [new EachArrivesOnce()],
  converged: (nodes) => nodes.every(({ isLate }) => isLate),
  codec: { encode: (datagram) => datagram, decode: (datagram) => datagram },
};

test("between two lives each message arrives once, whatever else happens", () => {
  const simulate = simulateSystem(system);
  let deaths = 0;
  for (let seed = 1; seed <= runs(100, 5000); seed++) {
    const scenario = swarmScenario({ ...DEFAULT_SCENARIO, robots: 2 + (seed % 4) }, String(seed));
    // A transport is given a clock that only goes forward.
    const rules = scenario.plan.rules.filter(({ kind }) => !kind.startsWith("clock"));
    const plan = { ...scenario.plan, rules };
    const { violations, generations } = simulate({ ...scenario, plan, convergenceRoundsMax: 400 });
    expect(violations, `seed ${seed}`).toEqual([]);
    deaths += generations - scenario.robots;
  }
  expect(deaths).toBeGreaterThan(10);
});
