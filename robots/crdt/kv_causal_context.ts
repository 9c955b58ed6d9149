/**
 * Encoding of the causal context that KvMap replicas exchange.
 *
 * ```text
 * context    stamp, origins, each: name, seen, seen - collected, collected - cut
 * ```
 *
 * `collected` and `cut` are encoded as unsigned differences, which guarantees that
 * `cut <= collected <= seen` after decoding.
 *
 * @module
 */
import { ByteReader, ByteWriter } from "./bytes.ts";
import { readStamp, type HlcTimestamp, writeStamp } from "./hybrid_logical_clock.ts";
import { type VersionVector, versionOf } from "./version_vector.ts";

export interface KvCausalContext {
  /**
   * The sender's name and latest clock time. No tombstone that the sender has garbage-collected is
   * newer than this time.
   */
  readonly stamp: HlcTimestamp;
  /** Version vector of the writes that the sender has seen. */
  readonly seen: VersionVector;
  /**
   * Versions up to which tombstones may have been garbage-collected. If a write in this range is no
   * longer stored, it has been deleted. See tombstone_collector.ts.
   */
  readonly collected: VersionVector;
  /**
   * Causally stable versions (see stable_cut.ts). Tombstones up to these versions can safely be
   * removed.
   */
  readonly cut: VersionVector;
}

/** Minimum encoded size of one origin's record, which consists of a name and three varints. */
const ORIGIN_BYTES_MIN = 4;

export function encodeCausalContext({ stamp, seen, collected, cut }: KvCausalContext): Uint8Array {
  const writer = new ByteWriter();
  writeStamp(writer, stamp);
  const origins = [...new Set([...seen.keys(), ...collected.keys(), ...cut.keys()])].sort();
  writer.number(origins.length);
  for (const origin of origins) {
    // After a node restarts, its old name may be pruned from `seen` but still appear in `collected`
    // or `cut`, so fall back to those vectors.
    const seenVersion = seen.get(origin) ?? collected.get(origin) ?? versionOf(cut, origin);
    const collectedVersion = Math.min(seenVersion, versionOf(collected, origin));
    const cutVersion = Math.min(collectedVersion, versionOf(cut, origin));
    writer
      .text(origin)
      .number(seenVersion)
      .number(seenVersion - collectedVersion)
      .number(collectedVersion - cutVersion);
  }
  return writer.finish();
}

/**
 * Decodes the output of {@linkcode encodeCausalContext}. Returns `undefined` for malformed input.
 */
export function decodeCausalContext(bytes: Uint8Array): KvCausalContext | undefined {
  const reader = new ByteReader(bytes);
  const stamp = readStamp(reader);
  const [seen, collected, cut] = [0, 0, 0].map(() => new Map<string, number>());
  let last = "";
  for (let count = reader.count(ORIGIN_BYTES_MIN); count > 0 && reader.ok; count--) {
    const origin = reader.text();
    const seenVersion = reader.number();
    const collectedVersion = seenVersion - reader.number();
    const cutVersion = collectedVersion - reader.number();
    // Origin names must not be empty.
    if (origin <= last || seenVersion === 0 || cutVersion < 0) reader.fail();
    seen!.set(origin, seenVersion);
    if (collectedVersion > 0) collected!.set(origin, collectedVersion);
    if (cutVersion > 0) cut!.set(origin, cutVersion);
    last = origin;
  }
  if (!reader.end || stamp.node === "") return undefined;
  return { stamp, seen: seen!, collected: collected!, cut: cut! };
}
