/** Tests the datagram protocol in the simulator, with crashes, pauses and restarts. */
import { expect, test } from "vitest";
import { DEFAULT_SCENARIO } from "../../../../lab/simulator/world/scenario.ts";
import { swarmScenario } from "../../../../lab/simulator/world/swarm.ts";
import { simulateSystem } from "../../../../lab/simulator/world/system/simulate_system.ts";
import type {
  Invariant,
  System,
  SystemNode,
  SystemEnvironment,
} from "../../../../lab/simulator/world/system/system.ts";
import { robotId } from "../../../../lib/ids.ts";
import { randomBelow } from "../../../../lib/random.ts";
import { Endpoint } from "../../../../mesh/transport/datagrams/endpoint.ts";
import { Keyring } from "../../../../mesh/transport/datagrams/keyring.ts";
import { RETRY_DEFAULTS } from "../../../../mesh/transport/datagrams/round_trip.ts";
import { runs } from "../../../support/runs.ts";

/** Time by which all retransmissions have finished. Faults end after 1.5 s. */
const DELIVERY_DEADLINE_MS = 10_000;

/** A sent message and its recipient. */
interface SentMessage {
  readonly to: string;
  readonly text: string;
}

/** A node that sends numbered messages. Each restart creates a new instance. */
class TestNode implements SystemNode<Uint8Array, number> {
  readonly received: string[] = [];
  /** Number of messages reported as lost because their recipient crashed. */
  lost = 0;
  readonly endpoint: Endpoint;
  /** Whether enough time has passed for all retransmissions to finish. */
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
      onPeer() {},
    });
    environment.after(DELIVERY_DEADLINE_MS, () => (this.isLate = true));
    for (const other of this.#others) this.endpoint.setAddress(robotId(other), other);
  }

  receive(datagram: Uint8Array, from: string): void {
    this.endpoint.receive(datagram, from);
  }

  /** Sends the next message to the peer selected by `number`. */
  operate(number: number): SentMessage {
    const to = this.#others[number % this.#others.length]!;
    const text = `${this.#name}: ${(this.#sent += 1)}`;
    void this.endpoint.send(robotId(to), Buffer.from(text));
    return { to, text };
  }
}

/** Checks exactly-once delivery, tracking which process sent and received each message. */
class ExactlyOnceDelivery implements Invariant<TestNode, number> {
  readonly name = "each_arrives_once";
  readonly #present = new Map<string, TestNode>();
  readonly #sent: { readonly from: TestNode; readonly to: TestNode; readonly text: string }[] = [];

  afterStep({ id, node }: { id: string; node: TestNode }): string | undefined {
    this.#present.set(id, node);
    const unique = new Set(node.received);
    return unique.size === node.received.length ? undefined : `${id} received a message twice`;
  }

  afterOperation({ node }: { node: TestNode }, _number: number, result: unknown): undefined {
    const { to, text } = result as SentMessage;
    const receiver = this.#present.get(to);
    if (receiver !== undefined) this.#sent.push({ from: node, to: receiver, text });
  }

  atEnd(): string | undefined {
    const surviving = new Set(this.#present.values());
    const missing = this.#sent.filter(
      ({ from, to, text }) =>
        surviving.has(from) && surviving.has(to) && !to.received.includes(text),
    );
    for (const [from, texts] of Map.groupBy(missing, (sent) => sent.from)) {
      if (texts.length > from.lost) return `neither arrived nor reported lost: ${texts[0]!.text}`;
    }
    return undefined;
  }
}

const system: System<Uint8Array, number, TestNode> = {
  create: (environment) => new TestNode(environment),
  operation: (random) => randomBelow(random, 100),
  invariants: () => [new ExactlyOnceDelivery()],
  converged: (nodes) => nodes.every(({ isLate }) => isLate),
  codec: { encode: (datagram) => datagram, decode: (datagram) => datagram },
};

test("each message is delivered once or reported as lost, unless its sender or receiver crashes", () => {
  const simulate = simulateSystem(system);
  let restarts = 0;
  for (let seed = 1; seed <= runs(30, 5000); seed++) {
    const scenario = swarmScenario({ ...DEFAULT_SCENARIO, robots: 2 + (seed % 4) }, String(seed));
    // Exclude clock faults, because transports require a monotonic clock.
    const rules = scenario.plan.rules.filter(({ kind }) => !kind.startsWith("clock"));
    const plan = { ...scenario.plan, rules };
    const { violations, generations } = simulate({ ...scenario, plan, convergenceRoundsMax: 400 });
    expect(violations, `seed ${seed}`).toEqual([]);
    restarts += generations - scenario.robots;
  }
  expect(restarts).toBeGreaterThan(10);
});
