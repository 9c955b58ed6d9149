/**
 * Cluster-wide clock ("mesh time"), initialized from the first node's wall clock. Joining nodes
 * adopt the current mesh time and advance it with their own monotonic clocks, so wall clocks need
 * not be synchronized.
 *
 * @module
 */

/** Clock information that a node reports to its peers. */
export interface MeshTime {
  /** Time on the mesh's shared clock, in milliseconds since the Unix epoch. */
  readonly nowMs: number;
  /**
   * How long the node's shared clock has been running. When two meshes merge, both adopt the clock
   * that has run longer.
   */
  readonly ageMs: number;
  /** Offset of the node's wall clock from the shared clock; positive if the wall clock is ahead. */
  readonly skewMs: number;
}

/** Tolerance for network delay when deciding which of two clocks has been running longer. */
const AGE_TOLERANCE_MS = 1000;

export class MeshClock {
  readonly #self: string;
  /** Clock skew last reported by each peer. */
  readonly #skewsMs = new Map<string, number>();
  readonly #localMs: () => number;
  readonly #wallMs: () => number;
  #offsetMs: number;
  #startedAtMs: number;

  /**
   * @param localMs Monotonic clock.
   * @param wallMs Wall clock, in milliseconds since the Unix epoch.
   */
  constructor(self: string, localMs: () => number, wallMs: () => number) {
    this.#self = self;
    this.#localMs = localMs;
    this.#wallMs = wallMs;
    this.#startedAtMs = localMs();
    this.#offsetMs = wallMs() - this.#startedAtMs;
  }

  nowMs(): number {
    return this.#localMs() + this.#offsetMs;
  }

  get time(): MeshTime {
    const nowMs = this.nowMs();
    return {
      nowMs,
      ageMs: this.#localMs() - this.#startedAtMs,
      skewMs: this.#wallMs() - nowMs,
    };
  }

  /**
   * Returns the offset of a member's wall clock from the shared clock, or `undefined` if the member
   * has not reported it.
   */
  skewMsOf(id: string): number | undefined {
    return id === this.#self ? this.time.skewMs : this.#skewsMs.get(id);
  }

  /**
   * Records a peer's clock skew. If the peer's clock has been running longer than the local clock,
   * adopts the peer's time.
   */
  observe(id: string, { nowMs, ageMs, skewMs }: MeshTime): void {
    this.#skewsMs.set(id, skewMs);
    const localMs = this.#localMs();
    if (ageMs <= localMs - this.#startedAtMs + AGE_TOLERANCE_MS) return;
    this.#offsetMs = nowMs - localMs;
    this.#startedAtMs = localMs - ageMs;
  }
}

/** Clocks that differ by less than this are considered synchronized. */
const SKEW_THRESHOLD_MS = 1000;

/**
 * Returns the members whose wall clocks disagree with those of the majority. If no majority agrees,
 * the mesh's shared clock is used as the reference.
 *
 * @param skewsMs Offset of each member's wall clock from the shared clock.
 */
export function findSkewedNodes(skewsMs: ReadonlyMap<string, number>): string[] {
  const sorted = [...skewsMs.values()].sort((a, b) => a - b);
  const medianMs = sorted[sorted.length >> 1] ?? 0;
  const agree = sorted.filter((skewMs) => Math.abs(skewMs - medianMs) < SKEW_THRESHOLD_MS);
  const referenceMs = 2 * agree.length > sorted.length ? medianMs : 0;
  const skewed = [...skewsMs].filter(
    ([, skewMs]) => Math.abs(skewMs - referenceMs) >= SKEW_THRESHOLD_MS,
  );
  return skewed.map(([id]) => id);
}
