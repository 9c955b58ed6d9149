/**
 * Conditions that every node must reach once faults and writes have ended.
 *
 * @module
 */
import { isDeepStrictEqual } from "node:util";
import { HOT_KEYS, type MeshClient } from "./client.ts";
import type { Fail } from "./guarantees.ts";
import { COLLECTION_NAMES, findMissing } from "./history.ts";
import type { MeshOracle } from "./oracle.ts";

/** The documented offset from which a clock counts as skewed. */
const SKEW_THRESHOLD_MS = 1000;

/** Error allowed in clock estimates, which include network delays. */
const CLOCK_TOLERANCE_MS = 500;

/** Checks that a node knows exactly the running members and has all their data. */
export function checkConverged(client: MeshClient, all: readonly MeshClient[], fail: Fail): void {
  const expected = all
    .filter((other) => other !== client)
    .map(({ id }) => id)
    .sort();
  const actual = client.livePeers.sort();
  if (!isDeepStrictEqual(actual, expected))
    return fail(
      "convergence",
      `has live peers [${actual.join(", ")}], expected [${expected.join(", ")}]`,
    );
  if (client.isMerging()) return fail("convergence", "is still merging");
  // Comparing each node with the next one in a ring covers all pairs.
  const next = all[(all.indexOf(client) + 1) % all.length]!;
  const missing = findMissing(client.observe(), next.observe());
  if (missing) return fail("convergence", `lacks ${missing}, which ${next.id} has`);
  client.checkEphemeral(all, fail);
  // The model determines all other reads, but not the winner among siblings or the log order.
  for (const name of ["hot", "log"] as const)
    if (
      !isDeepStrictEqual(
        [...client.collections[name].entries()],
        [...next.collections[name].entries()],
      )
    )
      fail("convergence", `reads other ${name} entries than ${next.id}`);
}

/** Checks that concurrent writes are ordered by time. Requires that no clock was ever skewed. */
export function checkNewestWins(
  { mesh, collections, fail }: MeshClient,
  writtenAtMs: (value: number) => number,
): void {
  const map = mesh.map("hot");
  for (const key of HOT_KEYS) {
    const [first, ...others] = collections.hot.read(key);
    const newer = others.find(
      (value) => writtenAtMs(value) > writtenAtMs(first!) + SKEW_THRESHOLD_MS,
    );
    if (newer) fail("last_write_wins", `prefers ${first} to the newer ${newer} at hot/${key}`);
    if (!isDeepStrictEqual(map.get(key), map.siblings(key)[0]?.value))
      fail("last_write_wins", `does not read the first sibling of hot/${key}`);
  }
}

/** Compares the clock offsets that a node reports with those of the fault plan. */
export function checkClocks(client: MeshClient, all: readonly MeshClient[], fail: Fail): void {
  const { mesh, node } = client;
  const status = mesh.status();
  const meshErrorMs = mesh.nowMs() - (node.process.platform.wallMs() - skewMsOf(client));
  const isMajorityCorrect = 2 * all.filter((each) => skewMsOf(each) === 0).length > all.length;
  if (isMajorityCorrect && Math.abs(meshErrorMs) > SKEW_THRESHOLD_MS)
    fail(
      "clock_skew",
      `mesh time is off by ${Math.round(meshErrorMs)} ms, although most clocks are correct`,
    );
  const reported = new Map([status, ...mesh.peers].map(({ id, clockSkewMs }) => [id, clockSkewMs]));
  for (const other of all) {
    const { id } = other;
    const skewMs = skewMsOf(other);
    const actualMs = reported.get(id) ?? Infinity;
    const expectedMs = skewMs - meshErrorMs;
    if (Math.abs(actualMs - expectedMs) > SKEW_THRESHOLD_MS)
      fail(
        "clock_skew",
        `reports an offset of ${Math.round(actualMs)} ms for ${id}, expected ${Math.round(expectedMs)} ms`,
      );
    const excessMs = Math.abs(skewMs) - SKEW_THRESHOLD_MS;
    const isClear = isMajorityCorrect && Math.abs(excessMs) > CLOCK_TOLERANCE_MS;
    if (isClear && status.skewedNodes.includes(id) !== excessMs > 0)
      fail(
        "clock_skew",
        `lists [${status.skewedNodes.join(", ")}] as skewed, but ${id} is off by ${skewMs} ms`,
      );
  }
}

/** Checks that a node stores no more than the model requires. */
export function checkStorage(
  client: MeshClient,
  all: readonly MeshClient[],
  { history, expiringKeys }: MeshOracle,
  fail: Fail,
): void {
  const { entries, heldEntries, tombstones, generations } = client.mesh.status().storage;
  if (tombstones > 0) return fail("bounded_storage", `still stores ${tombstones} tombstones`);
  const seen = client.observe();
  const roster = expiringKeys.flatMap((key) => [...key.witnesses]);
  const writers = new Set([...seen.keys(), ...roster]);
  if (generations > writers.size)
    fail("bounded_storage", `stores ${generations} generations, but only ${writers.size} wrote`);
  const mayHold =
    roster.some((writer) => !all.some(({ id }) => writer.startsWith(`${id}#`))) ||
    client.mesh.peers.some(({ status }) => status === "dead");
  if (heldEntries > 0 && !mayHold)
    fail("bounded_storage", `holds ${heldEntries} expired values, although no node is absent`);
  const entriesMax = [
    ...COLLECTION_NAMES.map((name) => history.model(name).entriesMax(seen)),
    ...expiringKeys.map((key) => key.entriesMax(seen, mayHold)),
    ...all.map(({ ephemeral }) => ephemeral.size),
  ].reduce((a, b) => a + b, client.markers.size);
  if (entries > entriesMax)
    fail("bounded_storage", `stores ${entries} entries, expected at most ${entriesMax}`);
}

/** Checks that a node lists only live members. */
export function checkReaped({ mesh, livePeers }: MeshClient, fail: Fail): void {
  const stale = mesh.peers.find(({ id }) => !livePeers.includes(id));
  if (stale)
    fail("member_reaping", `still lists ${stale.id} (${stale.status}) after the reap timeout`);
}

function skewMsOf({ node }: MeshClient): number {
  return node.process.host.clockSkewMs;
}
