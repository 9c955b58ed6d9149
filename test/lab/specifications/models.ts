/**
 * Trickle and Dandelion++ without hearsay, as references for trickle.mjs and dandelion.mjs. Neither has
 * timers to cancel: the first steps to the earliest deadline, and the second is a shortest-path search.
 *
 * @module
 */

export interface TrickleCase {
  readonly robots: number;
  readonly topology: "complete" | "line";
  readonly k: number;
  readonly loss: number;
}

/** Returns a generator of numbers between 0 and 1 (Park and Miller's, with the multiplier 48,271). */
export function generator(): () => number {
  let state = 20_270_109;
  return () => (state = (state * 48_271) % 2_147_483_647) / 2_147_483_647;
}

/** Intervals last from 100 to 1,600 ms, a message takes 5 ms, and the update comes after 21 intervals. */
export function trickle({ robots, topology, k, loss }: TrickleCase, random: () => number) {
  const interval = (startMs: number, lengthMs: number) => ({
    lengthMs,
    fireMs: startMs + lengthMs / 2 + (random() * lengthMs) / 2,
    endMs: startMs + lengthMs,
    counter: 0,
  });
  const nodes = Array.from({ length: robots }, () => interval(0, 100 + 1500 * random()));
  const updated = new Set<number>();
  const air: { atMs: number; to: number; isNew: boolean }[] = [];
  const update = { atMs: 33_600, to: 0, isNew: true };
  let sent = 0;
  for (;;) {
    const deadlines = nodes.map(({ fireMs, endMs }) => Math.min(fireMs, endMs));
    const nowMs = Math.min(...deadlines);
    const isUpdateNext = updated.size === 0 && update.atMs < (air[0]?.atMs ?? Infinity);
    const message = isUpdateNext ? update : air[0];
    if (message && message.atMs <= nowMs) {
      if (!isUpdateNext) air.shift();
      const { atMs, to, isNew } = message;
      if (isNew === updated.has(to)) nodes[to]!.counter += 1;
      else if (nodes[to]!.lengthMs > 100) nodes[to] = interval(atMs, 100);
      if (isNew && updated.add(to).size === robots)
        return { per_interval: sent / 16, spread_ms: atMs - update.atMs };
      continue;
    }
    const from = deadlines.indexOf(nowMs);
    const node = nodes[from]!;
    if (node.fireMs > nowMs) nodes[from] = interval(nowMs, Math.min(1600, 2 * node.lengthMs));
    else if (node.counter < k) {
      if (nowMs >= 8000 && nowMs < update.atMs) sent += 1;
      for (const to of nodes.keys()) {
        const isNear = topology === "line" ? Math.abs(to - from) === 1 : to !== from;
        if (isNear && random() >= loss) air.push({ atMs: nowMs + 5, to, isNew: updated.has(from) });
      }
    }
    node.fireMs = Infinity;
  }
}

/** The graph is complete, and a message takes 50 ms. */
export function dandelion(robots: number, holes: number, random: () => number) {
  const waitMs = (meanMs: number): number => -Math.log(random()) * meanMs;
  const fluffMs = Array<number>(robots).fill(Infinity);
  const embargoMs: number[] = [];
  const settled = new Set<number>();
  // The stem's next hop competes with the diffusion, which stops it at a node that has the transaction.
  let hop = 0;
  while (settled.size < robots) {
    const open = [...fluffMs.keys()].filter((node) => !settled.has(node));
    const first = open.reduce((a, b) => (fluffMs[b]! < fluffMs[a]! ? b : a));
    if (50 * hop < fluffMs[first]!) {
      const node = hop % robots;
      if (settled.has(node) || (node > 0 && random() < holes)) hop = Infinity;
      else if (hop === robots || (node > 0 && random() < 0.1)) {
        fluffMs[node] = 50 * hop;
        hop = Infinity;
      } else {
        embargoMs[node] = 50 * hop++ + waitMs(2000);
        fluffMs[node] = Math.min(fluffMs[node]!, embargoMs[node]);
      }
      continue;
    }
    settled.add(first);
    for (const node of open)
      fluffMs[node] = Math.min(fluffMs[node]!, fluffMs[first]! + waitMs(200) + 50);
  }
  const expired = embargoMs.filter((ms, node) => ms === fluffMs[node]).length;
  return { spread_ms: Math.max(...fluffMs), expired };
}
