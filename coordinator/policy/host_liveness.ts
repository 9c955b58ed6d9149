/**
 * Failure detector for hosts. Each host increments a heartbeat counter and is considered dead if
 * the counter stops changing. Clocks of different machines are never compared.
 *
 * @module
 */

export class HostLiveness {
  readonly #silentMsMax: number;
  readonly #seen = new Map<string, { readonly beat: number; readonly sinceMs: number }>();

  constructor(silentMsMax: number) {
    this.#silentMsMax = silentMsMax;
  }

  /** Records a host's current heartbeat counter and returns whether the host is alive. */
  isAlive(host: string, beat: number, nowMs: number): boolean {
    const seen = this.#seen.get(host);
    if (seen?.beat !== beat) {
      this.#seen.set(host, { beat, sinceMs: nowMs });
      return true;
    }
    return nowMs - seen.sinceMs < this.#silentMsMax;
  }
}
