/**
 * The client container of scores_replacement.sh. Writes to all nodes until SIGTERM, then checks
 * that each node has every acknowledged score.
 *
 * @module
 */
import assert from "node:assert/strict";
import { resolve4 } from "node:dns/promises";
import { setTimeout as sleep } from "node:timers/promises";

const NODES = 3;
const WRITE_INTERVAL_MS = 100;
const REQUEST_TIMEOUT_MS = 3000;
/** Number of acknowledged writes between two lines of progress, for which the script waits. */
const WRITES_PER_LINE = 50;
const CONVERGENCE_TIMEOUT_MS = 60_000;

type Scores = Record<string, { readonly score: number }>;

interface Health {
  readonly id: string;
  readonly peers: readonly { readonly status: string }[];
}

/** Increments per player. One that was not acknowledged may or may not have been applied. */
const increments = new Map<string, { sent: number; acknowledged: number }>();
const stop = new AbortController();
process.on("SIGTERM", () => stop.abort());

await eventually(checkMembership);
for (let round = 0; !stop.signal.aborted; round++) {
  // New players expose a single lost write. The shared player exposes double counting.
  // The name does not resolve while all nodes are down.
  for (const ip of await resolve4("scores").catch(() => []))
    void increment(ip, round % 4 === 0 ? "shared" : `${round}-${ip}`);
  await sleep(WRITE_INTERVAL_MS);
}
await sleep(REQUEST_TIMEOUT_MS);
await eventually(checkMembership);
await eventually(checkScores);
console.log(`${total("acknowledged")} of ${total("sent")} writes acknowledged, none lost`);

async function increment(ip: string, player: string): Promise<void> {
  const counts = increments.get(player) ?? { sent: 0, acknowledged: 0 };
  increments.set(player, counts);
  counts.sent += 1;
  try {
    const response = await request("POST", ip, `/update?playerId=${player}&score=1`);
    if (response.ok) {
      counts.acknowledged += 1;
      const count = total("acknowledged");
      if (count % WRITES_PER_LINE === 0) console.log(`${count} writes acknowledged`);
    }
    await response.text();
  } catch {
    // The node is starting or stopping.
  }
}

/** Checks that every node sees all the others. */
async function checkMembership(): Promise<void> {
  for (const { id, peers } of await readAll<Health>("/health")) {
    const alive = peers.filter(({ status }) => status === "alive").length;
    assert.equal(alive, NODES - 1, `${id} sees ${JSON.stringify(peers)}`);
  }
}

async function checkScores(): Promise<void> {
  const [scores = {}, ...others] = await readAll<Scores>("/state");
  for (const other of others) assert.deepEqual(other, scores, "the nodes differ");
  for (const [player, { sent, acknowledged }] of increments) {
    const score = scores[player]?.score ?? 0;
    assert(
      score >= acknowledged && score <= sent,
      `${player} has ${score}, expected ${acknowledged} to ${sent}`,
    );
  }
}

async function readAll<T>(path: string): Promise<T[]> {
  const ips = await resolve4("scores");
  assert.equal(ips.length, NODES);
  return Promise.all(ips.map(async (ip) => (await (await request("GET", ip, path)).json()) as T));
}

function request(method: string, ip: string, path: string): Promise<Response> {
  return fetch(`http://${ip}:8081${path}`, {
    method,
    headers: { authorization: `Bearer ${process.env["TOKEN"]}` },
    signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
  });
}

function total(field: "sent" | "acknowledged"): number {
  return increments.values().reduce((sum, counts) => sum + counts[field], 0);
}

async function eventually<T>(check: () => Promise<T>): Promise<T> {
  const deadline = AbortSignal.timeout(CONVERGENCE_TIMEOUT_MS);
  for (;;) {
    try {
      return await check();
    } catch (error) {
      if (deadline.aborted) throw error;
      await sleep(1000);
    }
  }
}
