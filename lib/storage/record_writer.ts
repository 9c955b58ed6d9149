/**
 * The write protocol for journal files (record_file.ts). It yields steps instead of performing I/O,
 * so the asynchronous journal and the synchronous `FileDisk` share it.
 *
 * @module
 */
import { ByteWriter } from "../bytes.ts";
import type { BlockingFile } from "../platform/file_system.ts";
import { asBytes } from "./disk.ts";
import type { DiskRecord } from "./disk_contract.ts";
import {
  type CommitState,
  encodeFrame,
  encodeHeader,
  encodeSlot,
  FRAME_BYTES,
  HEADER_BYTES,
  slotOffset,
} from "./record_file.ts";

/** A file operation. The caller must complete it before requesting the next, and stop on failure. */
export type WriteStep =
  | { readonly kind: "write"; readonly offset: number; readonly bytes: Uint8Array }
  | { readonly kind: "truncate"; readonly length: number }
  | { readonly kind: "sync" };

const EMPTY_FILE: CommitState = {
  length: HEADER_BYTES,
  committedLength: HEADER_BYTES,
  nextSlot: 0,
  hasTornTail: false,
};

export class RecordWriter {
  #state: CommitState;

  /** @param state State of an existing file. For a new file, omit it and call `initialize`. */
  constructor(state: CommitState = EMPTY_FILE) {
    this.#state = state;
  }

  get state(): CommitState {
    return this.#state;
  }

  /** Fills an empty file. This is not atomic, so the file must have a temporary name. */
  *initialize(records: Iterable<DiskRecord>): Generator<WriteStep, void> {
    let length = HEADER_BYTES;
    for (const body of frameBodies(records, FRAME_BYTES)) {
      const bytes = encodeFrame(body, length);
      yield { kind: "write", offset: length, bytes };
      length += bytes.length;
    }
    yield { kind: "write", offset: 0, bytes: encodeHeader(length) };
    yield { kind: "sync" };
    this.#state = { ...this.#state, length, committedLength: length };
  }

  /** Appends one frame atomically and commits it. After a failure, the frame may be in the file. */
  *append(body: Uint8Array): Generator<WriteStep, void> {
    yield* this.repair();
    const { length } = this.#state;
    const bytes = encodeFrame(body, length);
    yield { kind: "write", offset: length, bytes };
    yield { kind: "sync" };
    yield* this.commit(length + bytes.length);
  }

  /**
   * Removes a torn tail. This must be durable before the first write, because the tail may hold
   * intact frames, which could otherwise come to follow a new one.
   */
  *repair(): Generator<WriteStep, void> {
    if (!this.#state.hasTornTail) return;
    yield { kind: "truncate", length: this.#state.length };
    yield { kind: "sync" };
    this.#state = { ...this.#state, hasTornTail: false };
  }

  /** Commits the frames before `length`, which must have been synced. */
  *commit(length: number): Generator<WriteStep, void> {
    const { nextSlot } = this.#state;
    yield { kind: "write", offset: slotOffset(nextSlot), bytes: encodeSlot(length) };
    yield { kind: "sync" };
    this.#state = { ...this.#state, length, committedLength: length, nextSlot: 1 - nextSlot };
  }
}

export function executeSync(file: BlockingFile, steps: Iterable<WriteStep>): void {
  for (const step of steps) {
    if (step.kind === "write") file.write(step.offset, step.bytes);
    else if (step.kind === "truncate") file.truncate(step.length);
    else file.sync();
  }
}

/** Encodes records as frame bodies, starting a new one whenever a body reaches `frameBytes`. */
export function* frameBodies(
  records: Iterable<DiskRecord>,
  frameBytes: number,
): Generator<Uint8Array, void> {
  const body = new ByteWriter();
  for (const record of records) {
    body.bytes(asBytes(record));
    if (body.length < frameBytes) continue;
    yield body.finish();
    body.clear();
  }
  if (body.length > 0) yield body.finish();
}
