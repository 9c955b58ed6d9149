/**
 * Sends and receives replication messages of any size over a best-effort transport. A message is
 * delivered only when it is complete, so an interrupted transfer has no effect.
 *
 * @module
 */
import { type Delta, encodeDelta, type Page } from "../../crdt/dots/delta.ts";
import type { Environment } from "../../engine/environment.ts";
import { messageId, type Origin, type RobotId } from "../../engine/ids.ts";
import { randomBelow } from "../../engine/random.ts";
import { Download, Reassembly, TRANSFER_TIMEOUT_MS, WINDOW_PAGES } from "./download.ts";
import { decodeFrame, encodeFrame, type Frame, type Header } from "./frame.ts";

/** Maximum number of unfinished transfers in each direction. The least recent one is dropped. */
const TRANSFERS_MAX = 64;

const NO_PAGE = new Uint8Array();

export interface ChannelEffects {
  send(to: string, frame: Uint8Array, unreliable: boolean): void;
  /** Called once per message and recipient. */
  onSent(message: Origin & { readonly header: Header }, to: string): void;
  onMessage(message: Origin & { readonly header: Header }, delta: Delta): void;
}

/** An offered message. Its pages are encoded as the recipient fetches them. */
interface Upload {
  readonly remaining: Iterator<Page, void>;
  /** The most recent pages, which the recipient may request again. */
  readonly window: Map<number, Page>;
  encodedCount: number;
}

export class Channel {
  readonly #self: Pick<Origin, "from" | "generation">;
  readonly #environment: Environment;
  readonly #effects: ChannelEffects;
  readonly #uploads: TransferTable<Upload>;
  readonly #reassemblies: TransferTable<Reassembly>;
  /** Only one offer is accepted at a time, because concurrent offers mostly hold the same data. */
  #active: { readonly offer: Origin; readonly download: Download } | undefined;
  #lastSeq = 0;

  constructor(id: string, environment: Environment, effects: ChannelEffects) {
    this.#self = { from: id as RobotId, generation: randomBelow(environment.random, 2 ** 32) };
    this.#environment = environment;
    this.#effects = effects;
    this.#uploads = new TransferTable(environment.nowMs);
    this.#reassemblies = new TransferTable(environment.nowMs);
  }

  get isDownloading(): boolean {
    return this.#active !== undefined;
  }

  /** Sends all pages of a message immediately. */
  send(
    recipients: readonly string[],
    header: Header,
    pages: Iterable<Page> = encodeDelta([]),
  ): void {
    const message = { ...this.#self, seq: ++this.#lastSeq, header };
    const frames = Array.from(pages, (page, index) => encodePage(message, index, page));
    for (const to of recipients) {
      this.#effects.onSent(message, to);
      // A retransmitted digest would be outdated.
      for (const frame of frames) this.#effects.send(to, frame, "digest" in header);
    }
  }

  /** Sends a message if it fits in one page. Otherwise lets the recipient fetch it page by page. */
  offer(to: string, header: Header, delta: Delta): void {
    const remaining = encodeDelta(delta);
    const first = remaining.next().value!;
    if (first.isLast) return this.send([to], header, [first]);
    const message = { ...this.#self, seq: ++this.#lastSeq, header };
    const upload = { remaining, window: new Map([[0, first]]), encodedCount: 1 };
    this.#uploads.touch(messageId(message), upload);
    this.#effects.onSent(message, to);
    const frame = encodeFrame({ ...message, type: "offer", index: 0, page: NO_PAGE });
    this.#effects.send(to, frame, false);
  }

  receive(bytes: Uint8Array): void {
    const frame = decodeFrame(bytes);
    if (frame === undefined || frame.from === this.#self.from) return;
    if (frame.type === "offer") this.#acceptOffer(frame);
    else if (frame.type === "fetch") this.#servePage(frame);
    else this.#receivePage(frame);
  }

  /** Reports that `peer` may have stopped, so that a stalled download from it ends sooner. */
  suspect(peer: string): void {
    if (this.#active?.offer.from === peer) this.#active.download.suspectSource();
  }

  /** Frees transfers that are no longer in use. Call it periodically. */
  expire(): void {
    this.#uploads.expire();
    this.#reassemblies.expire();
  }

  #acceptOffer(offer: Frame): void {
    if (this.#active !== undefined) return;
    const download = new Download(this.#environment, {
      fetch: (index) => {
        const frame = encodeFrame({ ...offer, type: "fetch", from: this.#self.from, index });
        this.#effects.send(offer.from, frame, false);
      },
      onEnd: (delta) => {
        this.#active = undefined;
        if (delta !== undefined) this.#effects.onMessage(offer, delta);
      },
    });
    this.#active = { offer, download };
  }

  #servePage(request: Frame): void {
    const message = { ...request, from: this.#self.from };
    const upload = this.#uploads.get(messageId(message));
    if (upload === undefined || request.index >= upload.encodedCount + WINDOW_PAGES) return;
    this.#uploads.touch(messageId(message), upload);
    while (upload.encodedCount <= request.index) {
      const { done, value } = upload.remaining.next();
      if (done) return;
      upload.window.delete(upload.encodedCount - WINDOW_PAGES);
      upload.window.set(upload.encodedCount++, value);
    }
    const page = upload.window.get(request.index);
    if (page) this.#effects.send(request.from, encodePage(message, request.index, page), false);
  }

  #receivePage(frame: Frame): void {
    const id = messageId(frame);
    const page = { bytes: frame.page, isLast: frame.type === "lastPage" };
    if (this.#active !== undefined && messageId(this.#active.offer) === id)
      return this.#active.download.receive(frame.index, page);
    const reassembly = this.#reassemblies.get(id) ?? new Reassembly();
    const result = reassembly.add(frame.index, page);
    if (result === "incomplete") return this.#reassemblies.touch(id, reassembly);
    this.#reassemblies.delete(id);
    if (result !== "malformed") this.#effects.onMessage(frame, result);
  }
}

function encodePage(
  { from, generation, seq, header }: Origin & { readonly header: Header },
  index: number,
  { bytes, isLast }: Page,
): Uint8Array {
  const type = isLast ? "lastPage" : "page";
  return encodeFrame({ type, from, generation, seq, index, header, page: bytes });
}

/** Unfinished transfers, limited in number and idle time. */
class TransferTable<T> {
  readonly #nowMs: () => number;
  /** Least recently used first. */
  readonly #byId = new Map<string, { readonly transfer: T; readonly usedAtMs: number }>();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  get(id: string): T | undefined {
    return this.#byId.get(id)?.transfer;
  }

  /** Adds a transfer or resets its idle time. */
  touch(id: string, transfer: T): void {
    this.#byId.delete(id);
    this.#byId.set(id, { transfer, usedAtMs: this.#nowMs() });
    this.expire();
  }

  delete(id: string): void {
    this.#byId.delete(id);
  }

  expire(): void {
    for (const [id, { usedAtMs }] of this.#byId) {
      if (this.#byId.size <= TRANSFERS_MAX && this.#nowMs() - usedAtMs < TRANSFER_TIMEOUT_MS)
        return;
      this.#byId.delete(id);
    }
  }
}
