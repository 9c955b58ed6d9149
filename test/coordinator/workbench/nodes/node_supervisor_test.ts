/**
 * Goal: a node hears its name before it hears of others, however slowly it starts, and nothing is lost
 * by that.
 */
import { describe, expect, it } from "vitest";

import type { Envelope } from "../../../../coordinator/workbench/network/envelope.ts";
import type { HostEvents } from "../../../../coordinator/workbench/nodes/node_host.ts";
import {
  EARLY_MESSAGES_MAX,
  NodeSupervisor,
} from "../../../../coordinator/workbench/nodes/node_supervisor.ts";
import { Network } from "../../../../coordinator/workbench/network/network.ts";
import { NetTally } from "../../../../coordinator/workbench/record/net_tally.ts";
import { DEFAULT_PLAN } from "../../../../coordinator/workbench/plan.ts";
import { VirtualClock } from "../../../../coordinator/workbench/clock/virtual_clock.ts";

const PLAN = {
  ...DEFAULT_PLAN,
  nodes: ["n0", "n1"],
  latency: { ...DEFAULT_PLAN.latency, meanMs: 0 },
};

/** Two nodes that do as the test says. */
class Pair {
  readonly clock = new VirtualClock();
  readonly network = new Network({ clock: this.clock, plan: PLAN, journal: new NetTally() });
  readonly heard: Record<string, Envelope[]> = { n0: [], n1: [] };
  readonly generations: NodeSupervisor;
  readonly crashes: string[] = [];
  unfinished = "";
  #clients = 0;
  #events: HostEvents | undefined;

  constructor() {
    this.generations = new NodeSupervisor({
      plan: PLAN,
      clock: this.clock,
      network: this.network,
      host: (events) => {
        this.#events = events;
        return {
          start: () => {},
          deliver: (node, envelope) => void this.heard[node]!.push(envelope),
          kill: () => Promise.resolve(),
          forget: () => {},
          unfinished: () => this.unfinished,
          pause: () => {},
          resume: () => {},
          stop: () => Promise.resolve(),
        };
      },
      clientName: () => `c${this.#clients++}`,
      wasClient: (name) => name === "c99",
      crashed: ({ how }) => void this.crashes.push(how),
      tooLate: () => expect.unreachable(),
      badOutput: () => {},
    });
  }

  types(node: string): string[] {
    return this.heard[node]!.map(({ body }) => body.type);
  }

  /** Returns what is wrong with it. */
  says(src: string, dest: string, type: string, writer = src): string | undefined {
    return this.#events!.send({ src, dest, body: { type } }, undefined, writer);
  }

  answersInit(node: string, wrong: object = {}): void {
    const { src, body } = this.heard[node]!.findLast((envelope) => envelope.body.type === "init")!;
    const answer = { type: "init_ok", in_reply_to: body.msg_id!, ...wrong };
    this.#events!.send({ src: node, dest: src, body: answer });
  }

  /** As those do who send the request back. */
  answersItself(node: string): void {
    const { src, dest, body } = this.heard[node]![0]!;
    const answer = { type: "init_ok", in_reply_to: body.msg_id! };
    this.#events!.send({ src, dest, body: answer }, undefined, node);
  }

  /** For what is on its way to arrive. */
  arrive(): Promise<void> {
    return new Promise((resolve) => this.clock.at(this.clock.nowNs() + 1, resolve));
  }
}

function run(story: (pair: Pair) => Promise<void>): Promise<void> {
  const pair = new Pair();
  return pair.clock.run(() => story(pair));
}

describe("a node that has not spoken", () => {
  it("hears nothing but its name", () =>
    run(async (pair) => {
      const begun = pair.generations.begin();
      await pair.arrive();
      pair.answersInit("n0");
      for (const type of ["gossip", "more"]) pair.says("n0", "n1", type);
      await pair.arrive();
      expect(pair.types("n1")).toEqual(["init"]);
      pair.answersInit("n1");
      expect(pair.types("n1")).toEqual(["init", "gossip", "more"]);
      expect(await begun).toBe(undefined);
    }));

  it("hears answers as soon as it asks, though it has not answered init", () =>
    run(async (pair) => {
      const begun = pair.generations.begin();
      await pair.arrive();
      pair.says("n0", "n1", "hello");
      pair.says("n1", "n0", "hello");
      await pair.arrive();
      for (const node of ["n0", "n1"]) expect(pair.types(node)).toEqual(["init", "hello"]);
      for (const node of ["n0", "n1"]) pair.answersInit(node);
      expect(await begun).toBe(undefined);
    }));

  it("hears nothing again once it was killed and started again", () =>
    run(async (pair) => {
      const begun = pair.generations.begin();
      await pair.arrive();
      for (const node of ["n0", "n1"]) pair.answersInit(node);
      await begun;
      for (const f of ["kill", "restart"] as const)
        pair.generations.inject({ atNs: 0, f, what: "", nodes: ["n1"] });
      pair.says("n0", "n1", "gossip");
      await pair.arrive();
      expect(pair.types("n1")).toEqual(["init", "init"]);
      pair.answersInit("n1");
      expect(pair.types("n1")).toEqual(["init", "init", "gossip"]);
    }));

  it("did not crash when it was killed meanwhile and started again", () =>
    run(async (pair) => {
      const begun = pair.generations.begin();
      await pair.arrive();
      for (const node of ["n0", "n1"]) pair.answersInit(node);
      await begun;
      for (const f of ["kill", "restart", "kill", "restart"] as const) {
        pair.generations.inject({ atNs: 0, f, what: "", nodes: ["n1"] });
        await pair.arrive();
      }
      pair.answersInit("n1");
      await pair.arrive();
      expect(pair.crashes).toEqual([]);
    }));

  it("is not kept more than a limit for", () =>
    run(async (pair) => {
      const begun = pair.generations.begin();
      await pair.arrive();
      pair.answersInit("n0");
      for (let i = 0; i < EARLY_MESSAGES_MAX + 10; i++) pair.says("n0", "n1", "flood");
      await pair.arrive();
      pair.answersInit("n1");
      expect(pair.heard["n1"]!.length).toBe(1 + EARLY_MESSAGES_MAX);
      await begun;
    }));
});

describe("init", () => {
  const answer = "n1 must answer init within 10 s: it";

  it("is answered by what names it, whatever came before", () =>
    run(async (pair) => {
      const begun = pair.generations.begin();
      await pair.arrive();
      pair.answersInit("n0");
      for (const id of [undefined, 7, "1"]) pair.answersInit("n1", { in_reply_to: id });
      let isDone = false;
      void begun.then(() => (isDone = true));
      await pair.arrive();
      expect(isDone).toBe(false);
      pair.answersInit("n1");
      expect(await begun).toBe(undefined);
    }));

  it.each([
    [undefined, '{"type":"init_ok"}', "none"],
    [7, '{"type":"init_ok","in_reply_to":7}', "7"],
    ["1", '{"type":"init_ok","in_reply_to":"1"}', '"1"'],
  ])("that was answered with in_reply_to %j is told so", (id, wrote, got) =>
    run(async (pair) => {
      const begun = pair.generations.begin();
      await pair.arrive();
      pair.answersInit("n0");
      pair.answersInit("n1", { in_reply_to: id });
      expect(await begun).toBe(
        `${answer} wrote ${wrote}, but in_reply_to must be 1, the msg_id of the request: got ${got}`,
      );
    }),
  );

  it("that was answered without turning src and dest round is told so", () =>
    run(async (pair) => {
      const begun = pair.generations.begin();
      await pair.arrive();
      pair.answersInit("n0");
      pair.answersItself("n1");
      expect(await begun).toMatch(
        /but src must be n1 and dest c1, not as in the request: got src "c1" and dest "n1"$/,
      );
    }));

  it("that was answered without the end of the line is told so", () =>
    run(async (pair) => {
      const begun = pair.generations.begin();
      await pair.arrive();
      pair.answersInit("n0");
      pair.unfinished = '{"src":"n1"}';
      expect(await begun).toBe(
        `${answer} wrote {"src":"n1"}, but its line must end with a newline: got none`,
      );
    }));
});

it("a node may speak for whoever there is or was, and for nobody else", () =>
  run(async (pair) => {
    const begun = pair.generations.begin();
    await pair.arrive();
    for (const node of ["n0", "n1"]) pair.answersInit(node);
    await begun;
    for (const src of ["n1", "c99"]) expect(pair.says(src, "n1", "ask", "n0")).toBe(undefined);
    expect(pair.says("n7", "n1", "ask", "n0")).toBe(
      'src must be n0 or whoever it forwards for: got "n7"',
    );
    await pair.arrive();
    expect(pair.types("n1")).toEqual(["init", "ask", "ask"]);
  }));
