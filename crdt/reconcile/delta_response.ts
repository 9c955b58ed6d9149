/**
 * Builds delta responses: the entries that a peer lacks, oldest first per origin, plus claims
 * (delta_part.ts).
 *
 * ## Fairness
 *
 * The byte budget is split evenly among the origins with missing entries, and unused budget carries
 * over to later origins. A large backlog from one origin therefore cannot starve the others. Of the
 * two orderings in van Renesse et al., this is closer to scuttle-breadth.
 *
 * @module
 */
import { numberBytes } from "../../lib/bytes.ts";
import type { Entries, VersionRun, Versions } from "../types/entries.ts";
import { type VersionVector, versionOf } from "../../lib/version_vector.ts";
import type { DeltaQuery, DottedVersionVector } from "./delta_query.ts";
import { type DeltaPart, originFits, PartPacker, textBytes } from "./delta_part.ts";

export interface DeltaResponse {
  readonly parts: DeltaPart[];
  /** Whether the response was truncated, in which case the peer should query again. */
  readonly isTruncated: boolean;
  /** Whether the response contains every local entry that the peer lacks. */
  readonly isComplete: boolean;
}

const CLAIM_BYTES_MAX = 8 + 8;

/**
 * Returns the sorted names of writers with updates that the peer lacks. Only writers covered by the
 * query are considered.
 */
function findMissingRemotely(query: DeltaQuery, versions: Versions): string[] {
  const { vector, beyond, covers } = query;
  const staleOrigins = new Set<string>();
  for (const [origin, version] of versions.seen()) {
    if (version > versionOf(vector, origin)) staleOrigins.add(origin);
  }
  for (const { origin, from, to } of versions.beyond()) {
    const lowest = Math.max(from, versionOf(vector, origin) + 1);
    if (to >= lowest && !containsRange(beyond.get(origin), lowest, to)) staleOrigins.add(origin);
  }
  return [...staleOrigins].filter((origin) => covers(origin) && originFits(origin)).sort();
}

/** Returns the sorted names of the writers for which `remote` has updates that `local` lacks. */
export function findMissingLocally(
  remote: DottedVersionVector,
  local: DottedVersionVector,
): string[] {
  return [...remote.vector.keys()].filter((origin) => {
    const version = versionOf(local.vector, origin);
    if (versionOf(remote.vector, origin) > version) return true;
    return remote.beyond.get(origin)?.some(({ from, to }) => {
      const lowest = Math.max(from, version + 1);
      return to >= lowest && !containsRange(local.beyond.get(origin), lowest, to);
    });
  });
}

/** Builds a response to `query` with at most `partsMax` parts of up to `bytesMax` bytes each. */
export function buildResponse(
  query: DeltaQuery,
  state: Entries,
  versions: Versions,
  bytesMax: number,
  partsMax: number,
): DeltaResponse {
  const staleOrigins = findMissingRemotely(query, versions);
  const seen = versions.seen();
  const packer = new PartPacker(bytesMax, partsMax);
  const share = (packer.partBytesMax * partsMax) / Math.max(1, staleOrigins.length);
  const responses = staleOrigins.map((origin) => new OriginResponse(origin, query, seen, packer));
  let at = 0;
  const finishBefore = (origin: string | undefined): void => {
    while (at < staleOrigins.length && staleOrigins[at] !== origin) responses[at++]!.finish();
  };
  for (const { origin, version, key } of versions.newer(
    lowerBoundOf(query, versions, staleOrigins),
  )) {
    finishBefore(origin);
    responses[at]!.offer(version, () => state.entry(key)!, share * (at + 1));
  }
  finishBefore(undefined);
  return {
    parts: packer.finish(),
    isTruncated: responses.some(({ isTruncated }) => isTruncated),
    isComplete:
      !responses.some(({ isTruncated, hasSkipped }) => isTruncated || hasSkipped) &&
      allOriginsFit(versions),
  };
}

/**
 * Builds the lower bound for `versions.newer()`. It selects the entries from `staleOrigins` that
 * the peer has not seen.
 */
function lowerBoundOf({ vector }: DeltaQuery, versions: Versions, staleOrigins: readonly string[]) {
  const lowerBound = new Map<string, number>();
  for (const origin of versions.seen().keys()) lowerBound.set(origin, Number.MAX_SAFE_INTEGER);
  for (const { origin } of versions.beyond()) lowerBound.set(origin, Number.MAX_SAFE_INTEGER);
  for (const origin of staleOrigins) lowerBound.set(origin, versionOf(vector, origin));
  return lowerBound;
}

/** Returns whether all origin names in `versions` are within the size limit. */
function allOriginsFit(versions: Versions): boolean {
  for (const origin of versions.seen().keys()) if (!originFits(origin)) return false;
  return versions.beyond().every(({ origin }) => originFits(origin));
}

/**
 * Adds the entries of one origin to a response. Versions must be passed to `offer` in ascending
 * order.
 */
class OriginResponse {
  readonly origin: string;
  readonly #packer: PartPacker;
  readonly #peerRuns: readonly VersionRun[] | undefined;
  /** Highest contiguous version that the responder has seen. */
  readonly #seen: number;
  readonly #claimBytes: number;
  /** Index of the last response message with space reserved for a version range, or -1 if none. */
  #reservedPartIndex = -1;
  /** Exclusive lower bound of the version range that the current message covers. */
  #rangeStart: number;
  /**
   * Inclusive end of the current message's version range. The message contains all of the peer's
   * missing entries in that range.
   */
  #rangeEnd: number;
  #hasGap = false;
  #isTruncated = false;
  #hasSkipped = false;

  constructor(origin: string, query: DeltaQuery, seen: VersionVector, packer: PartPacker) {
    this.origin = origin;
    this.#packer = packer;
    this.#peerRuns = query.beyond.get(origin);
    this.#seen = versionOf(seen, origin);
    this.#claimBytes = textBytes(origin) + CLAIM_BYTES_MAX;
    this.#rangeStart = versionOf(query.vector, origin);
    this.#rangeEnd = this.#rangeStart;
  }

  /** Whether some entries did not fit and must be sent in a later response. */
  get isTruncated(): boolean {
    return this.#isTruncated;
  }

  /**
   * Whether an entry was skipped because it is too large to send. If so, the response must not
   * report that entry's version, or any later version, as sent.
   */
  get hasSkipped(): boolean {
    return this.#hasSkipped;
  }

  /**
   * Adds an entry to the response, unless the peer already has it or the byte budget (`allowance`)
   * is used up.
   */
  offer(version: number, entryOf: () => Uint8Array, allowance: number): void {
    if (this.#isTruncated) return;
    if (!containsRange(this.#peerRuns, version, version)) {
      if (this.#packer.used >= allowance) {
        this.#isTruncated = true;
        return;
      }
      const entry = entryOf();
      const bytes = entry.length + numberBytes(entry.length);
      if (bytes + this.#claimBytes > this.#packer.partBytesMax) {
        this.#hasSkipped = true;
        return;
      }
      if (!this.#reserveSpace(bytes)) return;
      this.#packer.add(entry, bytes);
    }
    if (this.#hasSkipped) return;
    if (version !== this.#rangeEnd + 1) this.#hasGap = true;
    this.#rangeEnd = version;
  }

  /**
   * Completes the response by recording the last range of versions that it covers. Call this after
   * the last `offer`.
   */
  finish(): void {
    const isComplete = !this.#isTruncated && !this.#hasSkipped;
    const to = isComplete ? Math.max(this.#rangeEnd, this.#seen) : this.#rangeEnd;
    // The final version range may extend past the last entry sent. In that case, add the range only
    // if the response has space for it.
    if (to <= this.#rangeEnd || this.#reserveSpace(0)) this.#claim(to);
  }

  #reserveSpace(bytes: number): boolean {
    const packer = this.#packer;
    if (packer.fits(this.#reservedPartIndex === packer.part ? bytes : bytes + this.#claimBytes)) {
      if (this.#reservedPartIndex !== packer.part) packer.reserve(this.#claimBytes);
    } else {
      this.#claim(this.#rangeEnd);
      if (!packer.next()) {
        this.#isTruncated = true;
        return false;
      }
      packer.reserve(this.#claimBytes);
    }
    this.#reservedPartIndex = packer.part;
    return true;
  }

  #claim(end: number): void {
    const to = Math.min(end, this.#seen);
    if (to > this.#rangeStart && (this.#hasGap || to > this.#rangeEnd)) {
      this.#packer.claim({ origin: this.origin, from: this.#rangeStart, to });
    }
    this.#rangeStart = this.#rangeEnd;
    this.#hasGap = false;
  }
}

/** Returns whether a single version range covers all of [from, to]. */
function containsRange(runs: readonly VersionRun[] | undefined, from: number, to: number): boolean {
  return runs?.some((run) => run.from <= from && to <= run.to) === true;
}
