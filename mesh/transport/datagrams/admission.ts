/**
 * Limits the work that replayed HELLOs can cause. Beyond a fixed rate, a HELLO must contain a recent
 * cookie. The cookie is public, but only a holder of the cluster key can put it under the MAC.
 *
 * @module
 */
import { ByteReader } from "../../../lib/bytes.ts";
import type { HandshakeOptions } from "./handshake_options.ts";

/** Length of a rate limit window. A cookie is valid in its own window and the next one. */
const WINDOW_MS = 4000;

/** HELLOs per window that need no cookie. Answering them takes 1 to 2% of a core. */
const UNPROVEN_PER_WINDOW_MAX = 64;

export class Admission {
  readonly #options: HandshakeOptions;
  #window = -Infinity;
  #unprovenCount = 0;
  /** Valid cookies, newest first. */
  #cookies: number[] = [];

  constructor(options: HandshakeOptions) {
    this.#options = options;
  }

  /** The cookie to send in a RETRY. */
  get cookie(): number {
    this.#advance();
    return this.#cookies[0]!;
  }

  /** Returns whether to process a new HELLO that has a valid MAC. */
  admit(cookie: number): boolean {
    this.#advance();
    return this.#cookies.includes(cookie) || ++this.#unprovenCount <= UNPROVEN_PER_WINDOW_MAX;
  }

  #advance(): void {
    const { environment, randomBytes } = this.#options;
    const window = Math.floor(environment.nowMs() / WINDOW_MS);
    if (window === this.#window) return;
    // Zero means "no cookie".
    const cookie = Math.max(1, new ByteReader(randomBytes(4)).fixed());
    this.#cookies = window === this.#window + 1 ? [cookie, this.#cookies[0]!] : [cookie];
    this.#window = window;
    this.#unprovenCount = 0;
  }
}
