/**
 * Detects a path that silently drops large datagrams and falls back to small ones, after RFC 8899
 * (Packetization Layer Path MTU Discovery). Each direction is tested separately.
 *
 * Each round of the test sends one full-size and one small probe. A round fails only if the small
 * probe is acknowledged and the full-size one is not, so an outage that drops both has no effect.
 * After several failed rounds, the link splits its datagrams into small slices, until a full-size
 * probe is acknowledged again. Rounds are triggered by traffic, so an idle link sends no probes.
 *
 * ```text
 * probe   0, MTU_PROBE, FULL_SIZE or SMALL, padding
 * ack     0, MTU_ACK, FULL_SIZE or SMALL
 * ```
 *
 * @module
 */
import { DATAGRAM_BODY_BYTES_MAX, MTU_ACK, MTU_PROBE, SLICE } from "./segment.ts";
import { SLICE_BYTES_MAX, SliceAssembler, sliceBody } from "./slices.ts";

const SMALL = 0;
const FULL_SIZE = 1;

/**
 * Number of failed rounds after which the path is assumed to drop all large datagrams (a "black
 * hole"). RFC 8899 suggests 3, but heavy random loss often fails 3 rounds in a row.
 */
const FAILED_ROUNDS_MAX = 5;

/** Minimum time before traffic triggers another round. */
const PROBE_INTERVAL_MS = 1000;

export class PathMtu {
  readonly #transmit: (body: Uint8Array) => void;
  readonly #assembler = new SliceAssembler();
  #failedRounds = 0;
  #isProbing = false;
  #probedAtMs = -Infinity;

  constructor(transmit: (body: Uint8Array) => void) {
    this.#transmit = transmit;
  }

  /** Sends a body that the caller retransmits until it is acknowledged. */
  send(body: Uint8Array, isRetransmission: boolean, nowMs: number): void {
    if (this.#isBlackHole) this.sendSliced(body);
    else this.#transmit(body);
    const needsProbe = body.length > SLICE_BYTES_MAX && (isRetransmission || this.#isBlackHole);
    if (!needsProbe || nowMs - this.#probedAtMs < PROBE_INTERVAL_MS) return;
    this.#probedAtMs = nowMs;
    this.#startRound();
  }

  /** Sends a body in small datagrams, whatever the state of the path. */
  sendSliced(body: Uint8Array): void {
    for (const slice of sliceBody(body)) this.#transmit(slice);
  }

  /** Consumes probes and slices. Returns the body that the link should process, if any. */
  receive(body: Uint8Array): Uint8Array | undefined {
    const kind = body[0] === 0 ? body[1] : undefined;
    if (kind === SLICE) return this.#assembler.add(body.subarray(2));
    if (kind === MTU_PROBE) this.#transmit(Uint8Array.of(0, MTU_ACK, body[2] ?? SMALL));
    else if (kind === MTU_ACK) this.#onAck(body[2] === FULL_SIZE);
    else return body;
    return undefined;
  }

  get #isBlackHole(): boolean {
    return this.#failedRounds >= FAILED_ROUNDS_MAX;
  }

  #startRound(): void {
    this.#isProbing = true;
    const padded = new Uint8Array(DATAGRAM_BODY_BYTES_MAX);
    padded.set([0, MTU_PROBE, FULL_SIZE]);
    this.#transmit(padded);
    this.#transmit(Uint8Array.of(0, MTU_PROBE, SMALL));
  }

  #onAck(isFullSize: boolean): void {
    if (isFullSize) {
      this.#failedRounds = 0;
      this.#isProbing = false;
    } else if (this.#isProbing) {
      this.#failedRounds += 1;
      if (!this.#isBlackHole) this.#startRound();
    }
  }
}
