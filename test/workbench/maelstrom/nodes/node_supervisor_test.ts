/**
 * Tests that a node receives `init` first. Peer messages that arrive while it is starting must be
 * buffered rather than dropped.
 */
import { describe, expect, it } from "vitest";

import type { Envelope } from "../../../../workbench/maelstrom/network/envelope.ts";
import type { HostEvents } from "../../../../workbench/maelstrom/nodes/node_host.ts";
import {
  EARLY_MESSAGES_MAX,
  NodeSupervisor,
} from "../../../../workbench/maelstrom/nodes/node_supervisor.ts";
import { Network } from "../../../../workbench/maelstrom/network/network.ts";
import { NetTally } from "../../../../workbench/maelstrom/record/net_tally.ts";
import { DEFAULT_PLAN } from "../../../../workbench/maelstrom/plan.ts";
import { VirtualClock } from "../../../../workbench/clock/virtual_clock.ts";

const PLAN = {
  ...DEFAULT_PLAN,
  nodes: ["n0", "n1"],
  latency: { ...DEFAULT_PLAN.latency, meanMs: 0 },
};

/** Two fake nodes controlled by the test. */
class Pair {
  readonly clock = new VirtualClock();
  readonly network = new Network({ clock: this.clock, plan: PLAN, journal: new NetTally() });
  readonly received: Record<string, Envelope[]> = { n0: [], n1: [] };
  readonly supervisor: NodeSupervisor;
  readonly crashes: string[] = [];
  partialLine = "";
  #clients = 0;
  #events: HostEvents | undefined;

  constructor() {
    this.supervisor = new NodeSupervisor({
      plan: PLAN,
      clock: this.clock,
      network: this.network,
      overflowed: () => {},
      garbled: () => {},
      host: (events) => {
        this.#events = events;
        return {
          start: () => {},
          deliver: (node, envelope) => void this.received[node]!.push(envelope),
          kill: () => Promise.resolve(),
          wipeDisk: () => {},
          partialLine: () =>
            this.partialLine === ""
              ? undefined
              : { text: this.partialLine, isAbandoned: () => true },
          pause: () => {},
          resume: () => {},
          stop: () => Promise.resolve(),
        };
      },
      clientName: () => `c${this.#clients++}`,
      wasClient: (name) => name === "c99",
      crashed: ({ how }) => void this.crashes.push(how),
      onLateResponse: () => expect.unreachable(),
      badOutput: () => {},
    });
  }

  types(node: string): string[] {
    return this.received[node]!.map(({ body }) => body.type);
  }

  /** Sends a message from a node. Returns the error if it is rejected. */
  send(src: string, dest: string, type: string, writer = src): string | undefined {
    return this.#events!.send({ src, dest, body: { type } }, undefined, writer);
  }

  respondToInit(node: string, overrides: object = {}): void {
    const { src, body } = this.received[node]!.findLast(
      (envelope) => envelope.body.type === "init",
    )!;
    const response = { type: "init_ok", in_reply_to: body.msg_id!, ...overrides };
    this.#events!.send({ src: node, dest: src, body: response });
  }

  /** Simulates a buggy node that forgets to swap `src` and `dest` when responding to `init`. */
  respondToSelf(node: string): void {
    const { src, dest, body } = this.received[node]![0]!;
    const response = { type: "init_ok", in_reply_to: body.msg_id! };
    this.#events!.send({ src, dest, body: response }, undefined, node);
  }

  /** Waits for in-flight messages to arrive. */
  arrive(): Promise<void> {
    return new Promise((resolve) => this.clock.at(this.clock.nowNs() + 1, resolve));
  }
}

function run(scenario: (pair: Pair) => Promise<void>): Promise<void> {
  const pair = new Pair();
  return pair.clock.run(() => scenario(pair));
}

describe("message buffering before init", () => {
  it("buffers peer messages until the node responds to init", () =>
    run(async (pair) => {
      const started = pair.supervisor.start();
      await pair.arrive();
      pair.respondToInit("n0");
      for (const type of ["gossip", "more"]) pair.send("n0", "n1", type);
      await pair.arrive();
      expect(pair.types("n1")).toEqual(["init"]);
      pair.respondToInit("n1");
      expect(pair.types("n1")).toEqual(["init", "gossip", "more"]);
      expect(await started).toBe(undefined);
    }));

  it("stops buffering input for a node once that node has sent a message", () =>
    run(async (pair) => {
      const started = pair.supervisor.start();
      await pair.arrive();
      pair.send("n0", "n1", "hello");
      pair.send("n1", "n0", "hello");
      await pair.arrive();
      for (const node of ["n0", "n1"]) expect(pair.types(node)).toEqual(["init", "hello"]);
      for (const node of ["n0", "n1"]) pair.respondToInit(node);
      expect(await started).toBe(undefined);
    }));

  it("buffers peer messages for a restarted node until it responds to init", () =>
    run(async (pair) => {
      const started = pair.supervisor.start();
      await pair.arrive();
      for (const node of ["n0", "n1"]) pair.respondToInit(node);
      await started;
      for (const f of ["kill", "restart"] as const)
        pair.supervisor.inject({ atNs: 0, f, what: "", nodes: ["n1"] });
      pair.send("n0", "n1", "gossip");
      await pair.arrive();
      expect(pair.types("n1")).toEqual(["init", "init"]);
      pair.respondToInit("n1");
      expect(pair.types("n1")).toEqual(["init", "init", "gossip"]);
    }));

  it("does not report a crash when a node is killed during init", () =>
    run(async (pair) => {
      const started = pair.supervisor.start();
      await pair.arrive();
      for (const node of ["n0", "n1"]) pair.respondToInit(node);
      await started;
      for (const f of ["kill", "restart", "kill", "restart"] as const) {
        pair.supervisor.inject({ atNs: 0, f, what: "", nodes: ["n1"] });
        await pair.arrive();
      }
      pair.respondToInit("n1");
      await pair.arrive();
      expect(pair.crashes).toEqual([]);
    }));

  it("drops messages to a starting node once its startup buffer is full", () =>
    run(async (pair) => {
      const started = pair.supervisor.start();
      await pair.arrive();
      pair.respondToInit("n0");
      for (let i = 0; i < EARLY_MESSAGES_MAX + 10; i++) pair.send("n0", "n1", "flood");
      await pair.arrive();
      pair.respondToInit("n1");
      expect(pair.received["n1"]!.length).toBe(1 + EARLY_MESSAGES_MAX);
      await started;
    }));
});

describe("init", () => {
  const prefix = "n1 must respond to init within 10 s: the node";

  it("matches responses to requests by in_reply_to", () =>
    run(async (pair) => {
      const started = pair.supervisor.start();
      await pair.arrive();
      pair.respondToInit("n0");
      for (const id of [undefined, 7, "1"]) pair.respondToInit("n1", { in_reply_to: id });
      let isDone = false;
      void started.then(() => (isDone = true));
      await pair.arrive();
      expect(isDone).toBe(false);
      pair.respondToInit("n1");
      expect(await started).toBe(undefined);
    }));

  it.each([
    [undefined, '{"type":"init_ok"}', "none"],
    [7, '{"type":"init_ok","in_reply_to":7}', "7"],
    ["1", '{"type":"init_ok","in_reply_to":"1"}', '"1"'],
  ])(
    "the init timeout error explains the mismatch when the response's in_reply_to is %j",
    (id, wrote, got) =>
      run(async (pair) => {
        const started = pair.supervisor.start();
        await pair.arrive();
        pair.respondToInit("n0");
        pair.respondToInit("n1", { in_reply_to: id });
        expect(await started).toBe(
          `${prefix} wrote ${wrote}, but in_reply_to must be 1 (the request's msg_id), got ${got}`,
        );
      }),
  );

  it("diagnoses an init timeout caused by incorrect src and dest fields", () =>
    run(async (pair) => {
      const started = pair.supervisor.start();
      await pair.arrive();
      pair.respondToInit("n0");
      pair.respondToSelf("n1");
      expect(await started).toMatch(
        /but src must be n1 and dest must be c1 \(the reverse of the request\), got src "c1" and dest "n1"$/,
      );
    }));

  it("the init timeout error points out output that lacks a trailing newline", () =>
    run(async (pair) => {
      const started = pair.supervisor.start();
      await pair.arrive();
      pair.respondToInit("n0");
      pair.partialLine = '{"src":"n1"}';
      expect(await started).toBe(
        `${prefix} wrote {"src":"n1"}, but the line must end with a newline`,
      );
    }));
});

it("accepts a message only if its `src` field names a known node or client", () =>
  run(async (pair) => {
    const started = pair.supervisor.start();
    await pair.arrive();
    for (const node of ["n0", "n1"]) pair.respondToInit(node);
    await started;
    for (const src of ["n1", "c99"]) expect(pair.send(src, "n1", "ask", "n0")).toBe(undefined);
    expect(pair.send("n7", "n1", "ask", "n0")).toBe(
      'src must be n0 or the sender of a forwarded message, got "n7"',
    );
    await pair.arrive();
    expect(pair.types("n1")).toEqual(["init", "ask", "ask"]);
  }));
