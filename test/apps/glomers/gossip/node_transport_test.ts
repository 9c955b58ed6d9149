/**
 * Tests `NodeTransport`. Only part of the conformance suite applies, because a node cannot detect
 * that a receiver is down or has a full inbox.
 */
import { describe, expect, it } from "vitest";

import { isNodeId, type RobotId } from "../../../../lib/ids.ts";
import { ClusterClock } from "../../../../apps/glomers/gossip/cluster_clock.ts";
import { NodeTransport, RobotNames } from "../../../../apps/glomers/gossip/node_transport.ts";
import type { Message } from "../../../../workbench/node/message.ts";
import type { Content, Handler } from "../../../../workbench/node/node.ts";
import { MESSAGE_BYTES_MAX, TransportClosedError } from "../../../../lib/transport/transport.ts";
import { type Harness, join, message } from "../../../conformance/harness.ts";
import { faultConformance } from "../../../conformance/fault_conformance.ts";
import { stateConformance } from "../../../conformance/state_conformance.ts";

const NAMES = "abcdefgh".split("");

/** A fake network that delivers node messages asynchronously and in order. */
class FakeNetwork {
  readonly #handlers = new Map<string, Handler<never>>();
  readonly names = new RobotNames(NAMES);

  transport(id: RobotId, nowMs = 0): NodeTransport {
    const node = {
      id,
      on: (_type: string, handler: Handler<never>) => void this.#handlers.set(id, handler),
      send: (dest: string, content: Content) => this.deliver({ src: id, dest, body: content }),
    };
    return new NodeTransport(node, this.names, new ClusterClock(() => nowMs));
  }

  deliver(sent: Message): void {
    const copy = JSON.parse(JSON.stringify(sent)) as Message<never>;
    setImmediate(() => void this.#handlers.get(sent.dest)?.(copy));
  }
}

function createHarness(): Promise<Harness> {
  const network = new FakeNetwork();
  return Promise.resolve({
    transport: (id: RobotId) => Promise.resolve(network.transport(id)),
    lossless: true,
    unreadMessagesMax: 1001,
    dispose: () => Promise.resolve(),
  });
}

describe("NodeTransport under faults", () => {
  faultConformance(createHarness);
});
describe("NodeTransport with CRDT replicas", () => {
  stateConformance(createHarness);
});

describe("NodeTransport", () => {
  it("delivers messages up to the size limit unchanged and rejects larger ones", async () => {
    const [a, b] = await pair();
    for (const size of [0, 1, 2, 3, 255, MESSAGE_BYTES_MAX]) {
      const bytes = Uint8Array.from({ length: size }, (_, n) => n * 7);
      await a.transport.send(b.id, bytes);
      bytes.fill(0);
      await settled();
      expect(b.received.at(-1)).toEqual(Uint8Array.from({ length: size }, (_, n) => n * 7));
    }
    const large = new Uint8Array(MESSAGE_BYTES_MAX + 1);
    await expect(a.transport.send(b.id, large)).rejects.toThrow(RangeError);
  });

  it("after close(), send() rejects and no more messages are delivered", async () => {
    const [a, b] = await pair();
    await b.transport.close();
    await b.transport.close();
    await a.transport.send(b.id, message("late"));
    await settled();
    expect(b.received).toEqual([]);
    await expect(b.transport.send(a.id, message("late"))).rejects.toThrow(TransportClosedError);
  });

  it.each([
    [{ bytes: 5 }, "bytes field is not a string"],
    [{}, "bytes field is not a string"],
    [{ bytes: "a" }, "bytes field is not valid base64"],
    [{ bytes: "AA=A" }, "bytes field is not valid base64"],
    [{ bytes: "A".repeat(2 * MESSAGE_BYTES_MAX) }, `message exceeds ${MESSAGE_BYTES_MAX} bytes`],
  ])("reports %j as malformed", async (fields, reason) => {
    expect(await malformedReason("b", fields)).toBe(reason);
  });

  it("reports a message from an unknown sender as malformed", async () => {
    expect(await malformedReason("c7", { bytes: "AAAA" })).toBe("sender is not a cluster node");
    expect(await malformedReason("b", { bytes: "AAAA" })).toBeUndefined();
  });
});

describe("RobotNames", () => {
  it("leaves node IDs unchanged if they are valid robot IDs", () => {
    const names = new RobotNames(["n1", "n0"]);
    expect(names.robots).toEqual(["n0", "n1"]);
    expect(names.robotOf("n1")).toBe("n1");
    expect(names.robotOf("c1")).toBeUndefined();
  });

  it("assigns stable numbered IDs when node IDs are not valid robot IDs", () => {
    const nodes = ["n-1", "ä", "n".repeat(100), "n2"];
    const names = new RobotNames(nodes);
    const others = new RobotNames(nodes.toReversed());
    for (const node of nodes) {
      const robot = names.robotOf(node)!;
      expect(isNodeId(robot)).toBe(true);
      expect(names.nodeOf(robot)).toBe(node);
      expect(others.robotOf(node)).toBe(robot);
    }
    expect(others.robots).toEqual(names.robots);
  });
});

describe("ClusterClock", () => {
  it("ignores a received timestamp that is invalid or behind the clock", () => {
    let localMs = 10;
    const clock = new ClusterClock(() => localMs);
    expect(clock.now()).toBe(10);
    clock.observe(5000);
    localMs = 15;
    expect(clock.now()).toBe(5005);
    clock.observe(100);
    for (const invalid of ["6000", undefined, NaN, Infinity]) clock.observe(invalid);
    expect(clock.now()).toBe(5005);
  });
});

/** Waits for pending deliveries. Immediates run in order, whereas a timer could overtake them. */
function settled(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

async function pair() {
  const opened = await createHarness();
  return [await join(opened, "a"), await join(opened, "b")] as const;
}

async function malformedReason(src: string, fields: object): Promise<string | undefined> {
  const network = new FakeNetwork();
  let reported: string | undefined;
  await network.transport("a" as RobotId).start({
    message: () => {},
    malformed: (_evidence, reason) => (reported = reason),
    lost: () => {},
  });
  network.deliver({ src, dest: "a", body: { type: "gossip", ...fields } });
  await settled();
  return reported;
}
