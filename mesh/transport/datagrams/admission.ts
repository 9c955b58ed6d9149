/**
 * Limits the work that an attacker can cause by replaying recorded HELLO datagrams, each of which
 * costs a key exchange. Once HELLOs exceed a fixed rate, the responder sends a cookie (a random
 * number that changes regularly) in a RETRY, and accepts only HELLOs that repeat it. The cookie is
 * not secret, but a HELLO's MAC covers it, so only a holder of the cluster key can add it to a
 * HELLO.
 *
 * @module
 */
import { ByteReader } from "../../../lib/bytes.ts";
import type { HandshakeOptions } from "./handshake_options.ts";

/** Length of a rate limit window. A cookie is valid in its own window and the next one. */
const WINDOW_MS = 4000;

/**
 * Number of HELLOs per window that are accepted without a cookie. Answering them takes 1 to 2% of a
 * core.
 */
const UNPROVEN_PER_WINDOW_MAX = 64;

export class HandshakeAdmission {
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
