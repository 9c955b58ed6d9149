/**
 * Pipes between the processes of one host, and the standard streams and IPC channels on top of them.
 * A pipe has no size limit, so a writer never waits.
 *
 * @module
 */
import { AsyncResource } from "node:async_hooks";
import { Readable, Writable } from "node:stream";
import v8 from "node:v8";
import { errnoOf } from "./addresses.ts";
import type { InputSource, ProcessResource, ProgramProcess, Redirection } from "./context.ts";

/** A queue whose ends may each be open in several processes. */
export class Pipe {
  readonly chunks: Buffer[] = [];
  readonly readers = new Set<PipeReader>();
  readonly writers = new Set<PipeWriter>();
}

export class PipeWriter implements ProcessResource, Redirection {
  readonly #pipe: Pipe;
  readonly #process: ProgramProcess;

  constructor(pipe: Pipe, process: ProgramProcess) {
    this.#pipe = pipe;
    this.#process = process;
    pipe.writers.add(this);
    process.resources.add(this);
  }

  write(bytes: Uint8Array): boolean {
    const { chunks, readers, writers } = this.#pipe;
    // A process that has ended runs until the end of its turn, without any effect.
    if (!writers.has(this)) return true;
    if (readers.size === 0) return false;
    if (bytes.length > 0) chunks.push(Buffer.from(bytes));
    for (const reader of readers) reader.poll();
    return true;
  }

  shareWith(process: ProgramProcess): PipeWriter {
    return new PipeWriter(this.#pipe, process);
  }

  hasRef(): boolean {
    return false;
  }

  release(): void {
    this.#process.resources.delete(this);
    this.#pipe.writers.delete(this);
    for (const reader of this.#pipe.readers) reader.poll();
  }

  toStream(): Writable {
    const stream = new Writable({
      write: (chunk: Buffer, _encoding, done) => done(this.write(chunk) ? null : brokenPipe()),
      destroy: (error, done) => {
        this.release();
        done(error);
      },
    });
    // A writer never waits, so it never keeps its process alive.
    return withSocketMethods(stream, this.#process, () => {});
  }
}

export class PipeReader implements ProcessResource, InputSource {
  readonly type = "PipeWrap";
  /** Whether waiting for data keeps the process alive. */
  isReferenced = true;
  readonly #pipe: Pipe;
  readonly #process: ProgramProcess;
  /** Receives the chunks that have arrived, or none at the end. It is set while reading. */
  #onRead: ((chunks: Buffer[]) => void) | undefined;
  #isPolling = false;

  constructor(pipe: Pipe, process: ProgramProcess) {
    this.#pipe = pipe;
    this.#process = process;
    pipe.readers.add(this);
    process.resources.add(this);
  }

  shareWith(process: ProgramProcess): PipeReader {
    return new PipeReader(this.#pipe, process);
  }

  hasRef(): boolean {
    return this.#onRead !== undefined && this.isReferenced;
  }

  release(): void {
    this.#process.resources.delete(this);
    this.#pipe.readers.delete(this);
  }

  /** Starts reading, or stops if there is no listener. */
  read(onRead: ((chunks: Buffer[]) => void) | undefined): void {
    this.#onRead = onRead;
    this.poll();
  }

  readSync(lengthMax: number): Buffer | undefined {
    const { chunks, writers } = this.#pipe;
    if (this.#process.hasExited) return Buffer.alloc(0);
    if (writers.size > 0) return undefined;
    const bytes = chunks.length === 1 ? chunks.pop()! : Buffer.concat(chunks.splice(0));
    if (bytes.length > lengthMax) chunks.push(bytes.subarray(lengthMax));
    return bytes.subarray(0, lengthMax);
  }

  /** Schedules a turn of the reading process if there is something to read. */
  poll(): void {
    if (this.#isPolling || !this.#isReady()) return;
    this.#isPolling = true;
    this.#process.afterUnref(0, () => {
      this.#isPolling = false;
      if (!this.#isReady()) return;
      const chunks = this.#pipe.chunks.splice(0);
      if (chunks.length === 0) this.release();
      this.poll();
      this.#onRead!(chunks);
    });
  }

  toStream(): Readable {
    const onRead = AsyncResource.bind((chunks: Buffer[]) => {
      if (!stream.push(chunks.length > 0 ? Buffer.concat(chunks) : null)) this.read(undefined);
      // As for a socket, the end is emitted even if the stream has no consumer.
      if (chunks.length === 0) stream.read(0);
    });
    const stream: Readable = new Readable({
      read: () => this.read(onRead),
      destroy: (error, done) => {
        this.release();
        done(error);
      },
    });
    // A paused stdin lets its process exit.
    stream.on("pause", () => this.read(undefined)).on("resume", () => this.read(onRead));
    return withSocketMethods(stream, this.#process, (value) => (this.isReferenced = value));
  }

  #isReady(): boolean {
    const { chunks, readers, writers } = this.#pipe;
    const hasNews = chunks.length > 0 || writers.size === 0;
    return hasNews && this.#onRead !== undefined && readers.has(this);
  }
}

/** One process's end of an IPC channel. */
export interface ChannelEnd {
  readonly owner: ProgramProcess;
  readonly reader: PipeReader;
  readonly writer: PipeWriter;
  readonly serialization: "json" | "advanced";
}

/** `process` in a child, or the `ChildProcess` in its parent. */
type ChannelTarget = Pick<NodeJS.EventEmitter, "on" | "emit" | "listenerCount"> & {
  connected?: boolean;
};

const SERIALIZERS = {
  json: {
    encode: (message: unknown) => Buffer.from(JSON.stringify(message)),
    decode: (bytes: Buffer): unknown => JSON.parse(bytes.toString()),
  },
  advanced: { encode: v8.serialize, decode: v8.deserialize },
};

/**
 * Gives `target` the properties and events of an IPC channel. Call it in a turn of the owner.
 *
 * @param onEnd Called if the other process closes the channel first.
 */
export function openChannel(target: ChannelTarget, end: ChannelEnd, onEnd?: () => void): void {
  const { owner, reader, writer } = end;
  const { encode, decode } = SERIALIZERS[end.serialization];
  /** Messages that arrived while there was no listener. */
  const unheard: unknown[] = [];
  const deliver = (message: unknown): void => {
    const command = (message as { cmd?: unknown } | null)?.cmd;
    if (typeof command === "string" && /^NODE_./s.test(command))
      target.emit("internalMessage", message, undefined);
    else if (target.listenerCount("message") > 0) target.emit("message", message, undefined);
    else unheard.push(message);
  };
  const send = (message: unknown, ...rest: unknown[]): boolean => {
    const callback = rest.find((each) => typeof each === "function");
    if (rest[0] && rest[0] !== callback)
      throw owner.escape("sending a handle to another process is not simulated");
    let error: Error | null = null;
    if (target.connected !== true) error = codedError("ERR_IPC_CHANNEL_CLOSED", "Channel closed");
    else if (!writer.write(encode(checkMessage(message)))) error = brokenPipe();
    if (callback !== undefined) process.nextTick(callback, error);
    else if (error !== null) process.nextTick(() => target.emit("error", error));
    return target.connected === true;
  };
  const disconnect = (): void => {
    if (target.connected !== true) {
      target.emit(
        "error",
        codedError("ERR_IPC_DISCONNECTED", "IPC channel is already disconnected"),
      );
      return;
    }
    Object.assign(target, { connected: false, channel: null });
    reader.release();
    writer.release();
    process.nextTick(() => target.emit("disconnect"));
  };
  Object.assign(target, { send, disconnect, connected: true, channel: controlOf(reader) });
  target.on("newListener", (event) => {
    if (event !== "message") return;
    process.nextTick(() => {
      if (target.connected === true) for (const message of unheard.splice(0)) deliver(message);
    });
  });
  reader.read(
    AsyncResource.bind((chunks: Buffer[]) => {
      for (const chunk of chunks) process.nextTick(deliver, decode(chunk));
      if (chunks.length > 0) return;
      disconnect();
      onEnd?.();
    }),
  );
}

/** Returns the error of a write to a pipe that has no readers. */
export function brokenPipe(): Error {
  const error = codedError("EPIPE", "write EPIPE");
  return Object.assign(error, { errno: errnoOf("EPIPE"), syscall: "write" });
}

/** Creates the `channel` property. After a call of `ref` or `unref`, the count has no effect. */
function controlOf(reader: PipeReader): object {
  let count = 0;
  let explicit: boolean | undefined;
  return {
    ref: () => void (reader.isReferenced = explicit = true),
    unref: () => void (reader.isReferenced = explicit = false),
    refCounted: () => void (reader.isReferenced = explicit ?? ++count > 0),
    unrefCounted: () => void (reader.isReferenced = explicit ?? --count > 0),
  };
}

/** Adds the methods of `net.Socket`, which is the class of a real pipe's stream. */
function withSocketMethods<T extends object>(
  stream: T,
  owner: ProgramProcess,
  setReferenced: (isReferenced: boolean) => void,
): T {
  const chainable = (action: () => void) => (): T => {
    action();
    return stream;
  };
  return Object.assign(stream, {
    ref: chainable(() => setReferenced(true)),
    unref: chainable(() => setReferenced(false)),
    // These TCP options have no effect on a real pipe either.
    setNoDelay: () => stream,
    setKeepAlive: () => stream,
    address: () => ({}),
    setTimeout: (timeoutMs: number) => {
      if (timeoutMs !== 0) throw owner.escape("setTimeout of a pipe is not simulated");
      return stream;
    },
  });
}

function checkMessage(message: unknown): unknown {
  if (["string", "object", "number", "boolean"].includes(typeof message)) return message;
  const code = message === undefined ? "ERR_MISSING_ARGS" : "ERR_INVALID_ARG_TYPE";
  const text = 'The "message" argument must be a string, object, number or boolean';
  throw Object.assign(new TypeError(text), { code });
}

function codedError(code: string, message: string): Error {
  return Object.assign(new Error(message), { code });
}
