/**
 * A link of limited bandwidth between some robots and Redis. Each direction is one unbounded queue,
 * so a protocol that sends too much sees its delays grow without limit.
 *
 * @module
 */
import type { LinkWindows } from "../../robots/secret/flow_control.ts";
import { EVENT, LOOKAHEAD_US } from "./events.ts";
import type { FileTransfer } from "./scenario.ts";
import { type TimingWheel, WHEEL_US_MAX } from "./timing_wheel.ts";

/** A message on its way from the sender through Redis to the receiver. */
interface Passage {
  readonly from: number;
  readonly to: number;
  readonly bytes: number;
  stage: "delayed" | "up" | "down";
  sinceUs: number;
}

export class SharedLink {
  readonly #transfer: FileTransfer;
  readonly #windows: readonly LinkWindows[];
  readonly #wheel: TimingWheel;
  readonly #passages = new Map<number, Passage>();
  readonly #freeAtUs = { up: 0, down: 0 };
  #delayUsMax = 0;

  /** @param windows Each robot's windows, which this class feeds as a real robot's process does. */
  constructor(transfer: FileTransfer, windows: readonly LinkWindows[], wheel: TimingWheel) {
    this.#transfer = transfer;
    this.#windows = windows;
    this.#wheel = wheel;
  }

  /** The longest time that a message has needed for one direction. */
  get delayMsMax(): number {
    return this.#delayUsMax / 1000;
  }

  /** Puts the in-flight message `slot` on the link at the time `atUs`. */
  send(slot: number, from: number, to: number, bytes: number, atUs: number): void {
    this.#passages.set(slot, { from, to, bytes, stage: "delayed", sinceUs: atUs });
    this.#wheel.schedule(atUs, EVENT.hop, slot, 0);
  }

  /** Moves a message to its next stage. Returns whether it has reached the receiver. */
  advance(slot: number, nowUs: number): boolean {
    const passage = this.#passages.get(slot)!;
    const { from, to, bytes, stage } = passage;
    const delayMs = (nowUs - passage.sinceUs) / 1000;
    if (stage === "down") {
      this.#windows[to]!.download.record(bytes, delayMs, nowUs / 1000);
      this.#passages.delete(slot);
      return true;
    }
    const sender = this.#windows[from]!;
    if (stage === "up") sender.upload.record(bytes, delayMs, nowUs / 1000);
    sender.uploadingBytes += stage === "up" ? -bytes : bytes;
    passage.stage = stage === "up" ? "down" : "up";
    passage.sinceUs = nowUs;
    const atUs = this.#transmit(passage.stage, stage === "up" ? to : from, bytes, nowUs);
    if (atUs <= WHEEL_US_MAX) this.#wheel.schedule(atUs, EVENT.hop, slot, 0);
    return false;
  }

  /** Queues bytes between `robot` and Redis, and returns the time at which they have passed. */
  #transmit(direction: "up" | "down", robot: number, bytes: number, nowUs: number): number {
    const { mbitPerSec, slowRobots } = this.#transfer;
    if (robot >= slowRobots) return nowUs + LOOKAHEAD_US;
    const endUs = Math.max(nowUs, this.#freeAtUs[direction]) + Math.ceil((8 * bytes) / mbitPerSec);
    this.#freeAtUs[direction] = endUs;
    this.#delayUsMax = Math.max(this.#delayUsMax, endUs - nowUs);
    return endUs + LOOKAHEAD_US;
  }
}
