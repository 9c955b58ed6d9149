/**
 * Tests the components of hub-based broadcast in isolation: send deadlines, retransmission, the
 * hub's outgoing messages, loss detection and hub failover.
 */
import { describe, expect, it } from "vitest";
import { HubChoice } from "../../../apps/glomers/broadcast/gather_scatter_choice.ts";
import { GatherDeadline } from "../../../apps/glomers/broadcast/gather_scatter_deadline.ts";
import { HubSequences, Hub } from "../../../apps/glomers/broadcast/gather_scatter_hub.ts";
import { PendingBatches } from "../../../apps/glomers/broadcast/pending_batches.ts";

describe("GatherDeadline", () => {
  it("adds no delay while the hub's broadcast timing is unknown", () => {
    expect(new GatherDeadline(400).next(123)).toBe(123);
  });

  it("times each batch to arrive just before the hub's next broadcast", () => {
    const deadline = new GatherDeadline(400);
    deadline.addSample(100, 250);
    expect(deadline.next(300)).toBe(349);
    expect(deadline.next(350)).toBe(749);
    expect(deadline.next(2000)).toBe(2349);
  });

  it.each([0, 1, 40])("subtracts a safety margin of %i ms from the deadline", (slackMs) => {
    const deadline = new GatherDeadline(400, slackMs);
    deadline.addSample(100, 250);
    expect(deadline.next(200)).toBe(350 - slackMs);
    expect(deadline.next(350.5)).toBe(750 - slackMs);
  });

  it("sends batches early during warm-up when epochs are long", () => {
    const deadline = new GatherDeadline(2000);
    for (let epoch = 0; epoch < 3; epoch++) {
      deadline.addSample(100 + 2000 * epoch, 250);
      expect(deadline.next(350 + 2000 * epoch)).toBe(2350 - 20 - 1 + 2000 * epoch);
    }
    deadline.addSample(6100, 250);
    expect(deadline.next(6350)).toBe(8349);
  });

  it("bases the send time on the slowest recent batch, even if that batch arrived late", () => {
    const deadline = new GatherDeadline(400);
    deadline.addSample(100, 250);
    // This batch took 3 ms longer to arrive, so it missed the hub's broadcast and waited almost a
    // full epoch. Later batches must be sent earlier.
    deadline.addSample(749, 398);
    expect(deadline.next(1000)).toBe(1143);
    deadline.addSample(1000, 150);
    expect(deadline.next(1200)).toBe(1543);
    for (let epoch = 3; epoch < 11; epoch++) deadline.addSample(350 + 400 * epoch, 0);
    expect(deadline.next(5000)).toBe(5149);
  });

  it("the safety margin before the send deadline stays capped after one very slow batch", () => {
    const deadline = new GatherDeadline(400);
    deadline.addSample(100, 250);
    deadline.addSample(749, 371);
    expect(deadline.next(1000)).toBe(1114);
  });

  it("estimates the first send deadline from the node's start time", () => {
    const deadline = new GatherDeadline(400);
    deadline.begin(1000);
    expect(deadline.next(1000)).toBe(1350);
    expect(deadline.next(1380)).toBe(1380);
    expect(deadline.next(1420)).toBe(1750);
    deadline.reset();
    expect(deadline.next(1420)).toBe(1420);
  });

  it("sends a batch immediately when the epoch length is 0", () => {
    const deadline = new GatherDeadline(0);
    deadline.begin(0);
    deadline.addSample(0, 0);
    expect(deadline.next(7.5)).toBe(7.5);
  });
});

describe("PendingBatches", () => {
  it("has nothing pending once the hub has acknowledged every batch", () => {
    const pending = new PendingBatches(7);
    pending.add(["a", "b"]);
    const batch = pending.take(0, 0);
    expect(batch).toMatchObject({ id: 7, news: ["a", "b"] });
    expect([pending.isWaiting, pending.isSettled]).toEqual([false, false]);
    expect(pending.acknowledge(8)).toBeUndefined();
    expect(pending.acknowledge(7)).toMatchObject({
      scheduledMs: 0,
      sentMs: 0,
      wasRetransmitted: false,
    });
    expect(pending.isSettled).toBe(true);
  });

  it("retransmits an unacknowledged batch with backoff and eventually gives up", () => {
    const pending = new PendingBatches(0);
    pending.addRoundTrip(200);
    pending.addRoundTrip(150);
    pending.add(["a"]);
    pending.take(0, 0);
    expect(pending.overdue(399).kind).toBe("nothing");
    expect(pending.overdue(400)).toMatchObject({
      kind: "retransmit",
      batches: [{ id: 0, news: ["a"] }],
    });
    expect(pending.isHubSuspect).toBe(true);
    expect(pending.overdue(999).kind).toBe("nothing");
    expect(pending.overdue(1000).kind).toBe("retransmit");
    expect(pending.overdue(1900).kind).toBe("retransmit");
    expect(pending.overdue(3249).kind).toBe("nothing");
    expect(pending.overdue(3250).kind).toBe("given-up");
  });

  it("adds the hub's batching delay to the retransmission timeout", () => {
    const pending = new PendingBatches(0);
    pending.addRoundTrip(200);
    pending.add(["a"]);
    pending.take(0, 1000);
    expect(pending.overdue(1399).kind).toBe("nothing");
    expect(pending.overdue(1400).kind).toBe("retransmit");
  });

  it("takeAll() returns both unacknowledged and unsent elements", () => {
    const pending = new PendingBatches(0);
    pending.add(["a"]);
    pending.take(0, 0);
    pending.add(["b"]);
    expect(pending.takeAll()).toEqual(["a", "b"]);
    expect([pending.isSettled, pending.acknowledge(0)]).toEqual([true, undefined]);
  });
});

describe("Hub", () => {
  it("piggybacks batch acknowledgments on the messages that carry new elements", () => {
    const hub = new Hub(["n1", "n2"]);
    hub.add(["a"], "n1");
    hub.queueAcks("n1", [5], 10);
    hub.add(["b"], "n0");
    expect(hub.scatter(40)).toEqual([
      { to: "n1", number: 1, news: ["b"], got: [[5, 30]], isAwaited: true },
      { to: "n2", number: 1, news: ["a", "b"], got: [], isAwaited: false },
    ]);
    expect(hub.scatter(50)).toEqual([]);
  });

  it("skips a peer if there are no elements or acknowledgments to send to it", () => {
    const hub = new Hub(["n1", "n2"]);
    hub.add(["a"], "n1");
    expect(hub.scatter(0).map(({ to }) => to)).toEqual(["n2"]);
    expect([hub.numberOf("n1"), hub.numberOf("n2")]).toEqual([0, 1]);
  });

  it("sets isAwaited to false when resending an acknowledgment", () => {
    const hub = new Hub(["n1"]);
    hub.queueAcks("n1", [5], 0);
    expect(hub.acknowledge("n1", 3)).toEqual([[5, 3]]);
    hub.queueAcks("n1", [5], 10);
    hub.add(["b"], "n0");
    expect(hub.scatter(20)).toMatchObject([{ got: [[5, 10]], isAwaited: false }]);
  });
});

describe("HubSequences", () => {
  const cases: [
    label: string,
    messages: [generation: string, number: number, hasArrived: boolean][],
    boolean,
  ][] = [
    ["finds no gap at the first message", [["a", 1, true]], false],
    ["reports no loss when sequence numbers are consecutive", [["a", 1, true], ["a", 2, true]], false], // prettier-ignore
    ["reports a loss when a sequence number is skipped", [["a", 1, true], ["a", 3, true]], true], // prettier-ignore
    ["reports no loss when a message is duplicated", [["a", 1, true], ["a", 2, true], ["a", 1, true]], false], // prettier-ignore
    ["reports a loss when the first sequence number is above 1", [["a", 57, true]], true],
    ["reports a possible loss when the hub restarts", [["a", 1, true], ["b", 1, true]], true], // prettier-ignore
    ["reports a loss when the hub's last sent message has not arrived", [["a", 1, true], ["a", 2, false]], true], // prettier-ignore
    ["reports no loss when the hub's last sent message has arrived", [["a", 1, true], ["a", 1, false]], false], // prettier-ignore
    ["reports no loss when the hub has sent nothing", [["a", 0, false]], false],
  ];
  it.each(cases)("%s", (_, messages, hasGap) => {
    const sequences = new HubSequences();
    const gaps = messages.map(([generation, number, hasArrived]) =>
      sequences.hasGap("n0", generation, number, hasArrived),
    );
    expect(gaps.at(-1)).toBe(hasGap);
  });
});

describe("HubChoice", () => {
  const ids = ["n0", "n1", "n2", "n3"];

  it("fails over to the next node first, then to random nodes", () => {
    const choice = new HubChoice(ids, "n3");
    expect([choice.current, choice.isSelf, choice.isSuccessor]).toEqual(["n0", false, false]);
    choice.failOver(0, () => 0);
    expect(choice.current).toBe("n1");
    choice.failOver(0, () => 0);
    expect(choice.current).toBe("n2");
    choice.failOver(0, () => 0);
    expect(choice.isSelf).toBe(true);
  });

  it("the local node becomes the hub on failover if it is next in line", () => {
    const choice = new HubChoice(ids, "n1");
    expect(choice.isSuccessor).toBe(true);
    choice.failOver(0, () => 0);
    expect(choice.isSelf).toBe(true);
  });

  it("switches back to a failed hub only after its cooldown has expired", () => {
    const choice = new HubChoice(ids, "n3");
    choice.failOver(0, () => 0);
    choice.recordSuccess();
    expect(choice.observe("n0", 4999, false)).toBe(false);
    expect(choice.observe("n0", 5000, false)).toBe(true);
    expect(choice.current).toBe("n0");
  });

  it("switches to a higher-ID hub only if the current hub is suspected to be down", () => {
    const choice = new HubChoice(ids, "n3");
    expect(choice.observe("n2", 0, false)).toBe(false);
    expect(choice.observe("n2", 0, true)).toBe(true);
    expect(choice.current).toBe("n2");
  });
});
