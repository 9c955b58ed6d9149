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
  FRAME_HEADER_BYTES,
  HEADER_BYTES,
  slotOffset,
} from "./record_file.ts";

/** A file operation. The caller must complete it before requesting the next, and stop on failure. */
export type WriteStep =
  | { readonly kind: "write"; readonly offset: number; readonly bytes: Uint8Array }
  | { readonly kind: "truncate"; readonly length: number }
  | { readonly kind: "sync" };

export class RecordWriter {
  #state: CommitState;
  /** The length of the file that {@linkcode appendAhead} has committed. */
  #aheadLength = 0;

  /** @param state State of an existing file. For a new file, omit it and call `initialize`. */
  constructor(state: CommitState = { length: HEADER_BYTES, nextSlot: 0, torn: undefined }) {
    this.#state = state;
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
    this.#state = { ...this.#state, length };
  }

  /**
   * Appends one frame atomically. After a failure the frame may be committed, so the next call must
   * pass the same body. It is then written again, because a failed fsync may discard dirty pages.
   */
  *append(body: Uint8Array): Generator<WriteStep, void> {
    yield* this.#repair();
    const { length } = this.#state;
    const bytes = encodeFrame(body, length);
    yield { kind: "write", offset: length, bytes };
    yield { kind: "sync" };
    yield* this.#commit(length + bytes.length);
  }

  /**
   * Appends frames while the steps of an {@linkcode append} may be suspended, and its latest write
   * may still take effect. That write does no harm: a frame gets the same bytes at the same offset
   * here, and the commit uses the other slot.
   *
   * @param bodies The bodies that `append` has yet to commit, in order. It must still get them all
   *   if it continues.
   */
  *appendAhead(bodies: readonly Uint8Array[]): Generator<WriteStep, void> {
    // The repair of a slot must not change which slot a suspended repair or append writes next.
    yield* new RecordWriter(this.#state).#repair();
    if (this.#state.torn === "tail") this.#state = { ...this.#state, torn: undefined };
    let { length } = this.#state;
    for (const body of bodies) {
      if (length >= this.#aheadLength)
        yield { kind: "write", offset: length, bytes: encodeFrame(body, length) };
      length += FRAME_HEADER_BYTES + body.length;
    }
    if (length <= this.#aheadLength) return;
    yield { kind: "sync" };
    yield* writeSlot(1 - this.#state.nextSlot, length);
    this.#aheadLength = length;
  }

  /** Completes or removes what an interrupted append of an earlier process has left. */
  *#repair(): Generator<WriteStep, void> {
    const { length, torn } = this.#state;
    if (torn === "slot") yield* this.#commit(length);
    if (torn !== "tail") return;
    yield { kind: "truncate", length };
    yield { kind: "sync" };
    this.#state = { ...this.#state, torn: undefined };
  }

  *#commit(length: number): Generator<WriteStep, void> {
    const { nextSlot } = this.#state;
    yield* writeSlot(nextSlot, length);
    this.#state = { length, nextSlot: 1 - nextSlot, torn: undefined };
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

function* writeSlot(index: number, length: number): Generator<WriteStep, void> {
  yield { kind: "write", offset: slotOffset(index), bytes: encodeSlot(length) };
  yield { kind: "sync" };
}
