/**
 * Decides whether a node has caught up with the history. Until it has, a name that looks
 * uncontested may have a competing claim that is still on its way.
 *
 * @module
 */
import { createHmac } from "node:crypto";
import { equalBytes } from "../../../lib/bytes.ts";
import type { Platform } from "../../../lib/platform/platform.ts";

/** How long a node that has just started waits for members that never report the same events. */
const MATCH_TIMEOUT_MS = 30_000;

/** A repair counts as finished once it has delivered nothing for this long. */
const REPAIR_TIMEOUT_MS = 3000;

const SECRET_BYTES = 16;
const TOKEN_BYTES = 8;

export class CatchUp {
  readonly #nowMs: () => number;
  readonly #secret: Uint8Array;
  /** Peers that have had the same events as this node during its initial sync. */
  readonly #matched = new Set<string>();
  #firstContactMs: number | undefined;
  #isInitialSyncDone = false;
  #hasJoined = false;
  #lastRepairMs = -Infinity;

  constructor({ nowMs, randomBytes }: Platform) {
    this.#nowMs = nowMs;
    this.#secret = randomBytes(SECRET_BYTES);
  }

  /** Returns the token that `peer` must echo, so that other members cannot respond in its name. */
  tokenFor(peer: string): Uint8Array {
    return createHmac("sha256", this.#secret).update(peer).digest().subarray(0, TOKEN_BYTES);
  }

  /** Records that the node has joined the mesh and therefore knows the members. */
  onJoined(): void {
    this.#hasJoined = true;
  }

  /** Records that reconciliation delivered missing events. */
  onRepair(): void {
    this.#lastRepairMs = this.#nowMs();
  }

  /** Records that `peer` has the same events. Returns whether this advanced the initial sync. */
  onEqual(peer: string, token: Uint8Array): boolean {
    if (!equalBytes(token, this.tokenFor(peer))) return false;
    this.#lastRepairMs = -Infinity;
    if (this.#isInitialSyncDone || this.#matched.has(peer)) return false;
    this.#matched.add(peer);
    return true;
  }

  /** Returns the peers that the initial sync still waits for. */
  unmatched(peers: readonly string[]): string[] {
    return this.#isInitialSyncDone ? [] : peers.filter((peer) => !this.#matched.has(peer));
  }

  /** Takes the current live peers into account and returns whether the node has caught up. */
  update(peers: readonly string[]): boolean {
    if (peers.length === 0) return false;
    const nowMs = this.#nowMs();
    this.#firstContactMs ??= nowMs;
    this.#isInitialSyncDone ||=
      (this.#hasJoined && this.unmatched(peers).length === 0) ||
      nowMs - this.#firstContactMs >= MATCH_TIMEOUT_MS;
    return this.#isInitialSyncDone && nowMs - this.#lastRepairMs >= REPAIR_TIMEOUT_MS;
  }
}
