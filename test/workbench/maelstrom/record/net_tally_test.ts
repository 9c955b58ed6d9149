/**
 * Tests message counting.
 *
 * @module
 */
import { expect, test } from "vitest";
import { NS_PER_MS, sleep } from "../../../../workbench/clock/clock.ts";
import { DEFAULT_PLAN } from "../../../../workbench/maelstrom/plan.ts";
import { NetTally } from "../../../../workbench/maelstrom/record/net_tally.ts";
import { Network } from "../../../../workbench/maelstrom/network/network.ts";
import { VirtualClock } from "../../../../workbench/clock/virtual_clock.ts";
import type { Recipient, Envelope } from "../../../../workbench/maelstrom/network/envelope.ts";

const envelope = (id: number, src: string, dest: string): Envelope => ({
  id,
  src,
  dest,
  body: { type: "x" },
});

const NODE: Recipient = { kind: "node", deliver: () => {} };

test("counts client and server traffic separately, treating lin-kv as a server", () => {
  const tally = new NetTally();
  for (const each of [
    envelope(0, "c1", "n0"),
    envelope(1, "n0", "c1"),
    envelope(2, "n0", "lin-kv"),
  ]) {
    tally.sent(each);
    tally.received(each);
  }
  expect(tally.stats()).toEqual({
    all: { sendCount: 3, recvCount: 3, msgCount: 3 },
    clients: { sendCount: 2, recvCount: 2, msgCount: 2 },
    servers: { sendCount: 1, recvCount: 1, msgCount: 1 },
  });
});

test("counts a node's message as server traffic even if src is set to a client ID", () => {
  const tally = new NetTally();
  tally.sent({ ...envelope(0, "c1", "n1"), writer: "n0" });
  expect(tally.stats().servers.sendCount).toBe(1);
});

test("counts one send per message, even if the message is dropped or duplicated", () => {
  const tally = new NetTally();
  const lost = envelope(0, "n0", "n1");
  const duplicated = envelope(1, "n0", "n1");
  tally.sent(lost);
  tally.lost(lost, 1, "cut");
  tally.sent(duplicated);
  tally.duplicated();
  tally.received(duplicated);
  tally.received(duplicated);
  expect(tally.stats().servers).toEqual({ sendCount: 2, recvCount: 2, msgCount: 2 });
});

test("counts a message only if the receiver existed at send time", async () => {
  const clock = new VirtualClock();
  const tally = new NetTally();
  const plan = { ...DEFAULT_PLAN, latency: { meanMs: 5, distribution: "constant" as const } };
  const network = new Network({ clock, plan, journal: tally });
  network.attach("n0", NODE);
  network.attach("n1", NODE);
  network.send({ src: "n0", dest: "n7", body: { type: "x" } });
  network.send({ src: "n0", dest: "n1", body: { type: "x" } });
  clock.at(1, () => {
    network.detach("n1");
    network.send({ src: "n1", dest: "n0", body: { type: "x" } });
  });
  await clock.run(() => sleep(clock, 10 * NS_PER_MS));
  expect(tally.stats().servers).toEqual({ sendCount: 2, recvCount: 1, msgCount: 2 });
});
