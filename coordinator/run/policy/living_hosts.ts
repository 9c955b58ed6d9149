/**
 * Which hosts are alive. Each increments a heartbeat counter; a host whose counter has not changed for
 * too long counts as dead. Clocks of different machines are never compared.
 *
 * @module
 */

export class LivingHosts {
  readonly #silentMsMax: number;
  readonly #seen = new Map<string, { readonly beat: number; readonly sinceMs: number }>();

  constructor(silentMsMax: number) {
    this.#silentMsMax = silentMsMax;
  }

  /** Whether a host that shows this heartbeat now is alive. */
  generations(host: string, beat: number, nowMs: number): boolean {
    const seen = this.#seen.get(host);
    if (seen?.beat !== beat) {
      this.#seen.set(host, { beat, sinceMs: nowMs });
      return true;
    }
    return nowMs - seen.sinceMs < this.#silentMsMax;
  }
}
