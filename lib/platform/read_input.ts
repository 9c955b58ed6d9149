/**
 * Reads input files passed on the command line.
 *
 * @module
 */
import { constants, createReadStream, openSync, readFileSync, statSync } from "node:fs";
import { Socket } from "node:net";
import { addAbortSignal, pipeline, type Readable } from "node:stream";
import { createGunzip } from "node:zlib";
import { UserError } from "../../lib/platform/user_error.ts";

const REASONS: Record<string, string> = {
  ENOENT: "no such file",
  EACCES: "permission denied",
  EISDIR: "is a directory",
  ERR_FS_FILE_TOO_LARGE: "the file is too large",
  ERR_STRING_TOO_LONG: "the file is too large",
  ERR_ENCODING_INVALID_ENCODED_DATA: "it is not UTF-8 or UTF-16 text",
  Z_BUF_ERROR: "the gzip data is truncated",
  Z_DATA_ERROR: "the gzip data is damaged",
};

/**
 * Reads a file.
 *
 * @param description Label for the file in error messages, such as `key file`.
 * @throws UserError (exit code 2) if the file cannot be read.
 */
export function readInput(path: string, description: string): Buffer {
  try {
    return readFileSync(path);
  } catch (error) {
    throw readError(path, description, error);
  }
}

/** Like {@linkcode readInput}, but applies {@linkcode decodeText}, which fails if the file is huge. */
export function readText(path: string, description: string): string {
  try {
    return decodeText(readFileSync(path));
  } catch (error) {
    throw readError(path, description, error);
  }
}

/** Decodes UTF-8 or UTF-16, which Windows PowerShell writes, and removes a byte order mark. */
export function decodeText(bytes: Buffer): string {
  const encoding = encodingOf(bytes);
  if (encoding === "utf-8") return bytes.toString().replace(/^\uFEFF/, "");
  return new TextDecoder(encoding).decode(bytes);
}

/**
 * Reads a text file in chunks and decompresses it if it starts with the gzip signature.
 *
 * @param path A file, or `-` for standard input.
 * @throws UserError (exit code 2) if the file cannot be read or `signal` is aborted.
 */
export async function* streamInput(
  path: string,
  description: string,
  signal: AbortSignal,
): AsyncGenerator<string> {
  try {
    yield* decodeChunks(decompress(addAbortSignal(signal, openInput(path))));
  } catch (error) {
    throw readError(path, description, error);
  }
}

/** Number of bytes at the start of a text that determine its encoding. */
const SIGNATURE_BYTES = 4;

/** Recognizes UTF-16 by its byte order mark, or by the zero bytes of two ASCII characters. */
function encodingOf(bytes: Buffer): string {
  const signature = bytes.toString("hex", 0, SIGNATURE_BYTES);
  if (/^(fffe|..00..00)/.test(signature)) return "utf-16le";
  return /^(feff|00..00..)/.test(signature) ? "utf-16be" : "utf-8";
}

async function* decodeChunks(chunks: AsyncIterable<Buffer>): AsyncGenerator<string> {
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  // A pipe may deliver the signature in pieces.
  let head = Buffer.alloc(0);
  for await (const bytes of chunks) {
    if (decoder !== undefined) yield decoder.decode(bytes, { stream: true });
    else if ((head = Buffer.concat([head, bytes])).length >= SIGNATURE_BYTES) {
      decoder = new TextDecoder(encodingOf(head), { fatal: true });
      yield decoder.decode(head, { stream: true });
    }
  }
  yield decoder?.decode() ?? decodeText(head);
}

function openInput(path: string): Readable {
  if (path === "-") return process.stdin;
  if (!statSync(path).isFIFO()) return createReadStream(path);
  // A file stream would wait for the pipe's writer in a system call that no signal can abort.
  const fd = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  return new Socket({ fd, writable: false });
}

/** The first byte of a gzip file, which is a control character and so never starts a text. */
export const GZIP_FIRST_BYTE = 0x1f;

async function* decompress(source: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const chunks = source[Symbol.asyncIterator]();
  const first: IteratorResult<Buffer> = await chunks.next();
  if (first.done === true) return;
  let inputBytes = 0;
  async function* all(): AsyncGenerator<Buffer> {
    for (let next = first; next.done !== true; next = await chunks.next()) {
      inputBytes += next.value.length;
      yield next.value;
    }
  }
  try {
    const gunzip = first.value[0] === GZIP_FIRST_BYTE && createGunzip();
    // The pipeline's errors surface while its last stream is being read.
    yield* gunzip === false ? all() : pipeline(all, gunzip, () => {});
    // Node silently drops everything after a zero byte that follows the compressed data.
    if (gunzip !== false && gunzip.bytesWritten < inputBytes)
      throw new Error("other data follows the gzip data");
  } finally {
    await chunks.return?.();
  }
}

function readError(path: string, description: string, error: unknown): UserError {
  if (path === "")
    return new UserError(`cannot read the ${description}: the file name is empty`, 2);
  const { code, message } = error as NodeJS.ErrnoException;
  const isMounted = code === "EACCES" && process.env["HEARSAY_COMPOSE_PROJECT"] !== undefined;
  const hint = isMounted
    ? `; the container runs as user ${process.getuid?.()}, so run 'chmod a+r' on the file on the host (a directory with mode 700 keeps it private)`
    : "";
  return new UserError(
    `cannot read the ${description} ${path}: ${REASONS[code ?? ""] ?? message}${hint}`,
    2,
  );
}
