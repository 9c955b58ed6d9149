/**
 * Parses the arguments of node:fs functions, and creates their errors.
 *
 * @module
 */
import fs from "node:fs";
import { fileURLToPath } from "node:url";
import { getSystemErrorMap } from "node:util";
import { errnoOf } from "./addresses.ts";

export interface FileCallOptions {
  readonly encoding?: BufferEncoding | "buffer" | null;
  readonly flag?: string | number;
  readonly mode?: fs.Mode | undefined;
  readonly signal?: AbortSignal;
  readonly flush?: boolean;
  readonly force?: boolean;
  readonly recursive?: boolean;
  readonly bigint?: boolean;
  readonly throwIfNoEntry?: boolean;
  readonly withFileTypes?: boolean;
}

const { O_RDWR, O_WRONLY, O_CREAT, O_EXCL, O_TRUNC, O_APPEND } = fs.constants;
// Node.js does not define these flags on Windows. The defaults are those of libuv.
export const O_SYNC = fs.constants.O_SYNC ?? 0x800_0000;
export const O_DSYNC = fs.constants.O_DSYNC ?? 0x400_0000;

export function systemError(code: string, syscall: string, path?: string, dest?: string): Error {
  const errno = errnoOf(code);
  const paths = [path, dest]
    .flatMap((each) => (each === undefined ? [] : ` '${each}'`))
    .join(" ->");
  const error = new Error(`${code}: ${getSystemErrorMap().get(errno)?.[1]}, ${syscall}${paths}`);
  return Object.assign(error, { errno, code, syscall }, paths && { path }, dest && { dest });
}

function invalidArgument(code: string, name: string, value: unknown): Error {
  const message = `The "${name}" argument is invalid. Received ${String(value)}`;
  return Object.assign(new (code.endsWith("RANGE") ? RangeError : TypeError)(message), { code });
}

export function toText(path: fs.PathLike): string {
  // Windows would reject a URL without a drive, such as file:///data.
  if (path instanceof URL) return fileURLToPath(path, path.host ? {} : { windows: false });
  if (typeof path === "string" || Buffer.isBuffer(path)) return String(path);
  throw invalidArgument("ERR_INVALID_ARG_TYPE", "path", path);
}

export function encode(bytes: Buffer, encoding: FileCallOptions["encoding"]): Buffer | string {
  return encoding === "buffer" ? bytes : bytes.toString(encoding ?? "utf8");
}

export function parseOptions(options: FileCallOptions | string | undefined): FileCallOptions {
  const given = typeof options === "string" ? { encoding: options } : (options ?? {});
  return Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined));
}

export function parseFlags(flag: string | number): number {
  if (typeof flag === "number") return flag;
  if (!/^(rs?|sr|wx?|xw|a[xs]?|[xs]a)\+?$/.test(flag))
    throw invalidArgument("ERR_INVALID_ARG_VALUE", "flags", flag);
  const bits = { w: O_CREAT | O_TRUNC, a: O_CREAT | O_APPEND, x: O_EXCL, s: O_SYNC };
  const access = flag.endsWith("+") ? O_RDWR : flag.includes("r") ? 0 : O_WRONLY;
  return Object.entries(bits).reduce(
    (sum, [key, bit]) => sum | (flag.includes(key) ? bit : 0),
    access,
  );
}

/** Parses `offset, length, position`, which may also be given as one object. */
export function parseRange(view: ArrayBufferView, range: readonly unknown[]) {
  if (!ArrayBuffer.isView(view)) throw invalidArgument("ERR_INVALID_ARG_TYPE", "data", view);
  const named = typeof range[0] === "object" && (range[0] as Record<string, unknown> | null);
  const given = named ? [named["offset"], named["length"], named["position"]] : range;
  const offset = Number(given[0] ?? 0);
  const length = Number(given[1] ?? view.byteLength - offset);
  const position = Number(given[2] ?? -1);
  if (!(offset >= 0 && length >= 0 && offset + length <= view.byteLength))
    throw invalidArgument("ERR_OUT_OF_RANGE", "length", length);
  const bytes = new Uint8Array(view.buffer, view.byteOffset + offset, length);
  return { bytes, position: position < 0 ? undefined : position };
}

/** Returns the permission bits of a mode, which may be an octal string. */
export function parseMode(mode: fs.Mode): number {
  if (typeof mode === "number") return mode & 0o7777;
  if (typeof mode !== "string") throw invalidArgument("ERR_INVALID_ARG_TYPE", "mode", mode);
  if (!/^[0-7]+$/.test(mode)) throw invalidArgument("ERR_INVALID_ARG_VALUE", "mode", mode);
  return parseInt(mode, 8) & 0o7777;
}

/** Converts a date, or seconds since 1970, to milliseconds. */
export function parseTimeMs(time: fs.TimeLike): number {
  if (time instanceof Date) return time.getTime();
  if (!/^(number|string)$/.test(typeof time) || !Number.isFinite(Number(time)))
    throw invalidArgument("ERR_INVALID_ARG_TYPE", "time", time);
  return typeof time === "number" && time < 0 ? Date.now() : Math.round(Number(time) * 1e6) / 1000;
}
