/**
 * Detects terminal capabilities from the output stream and environment variables.
 *
 * @module
 */
import { ASCII, type Glyphs, UNICODE } from "./glyphs.ts";

/** Subset of `process.stdout` needed for drawing. The size may change at any time. */
export interface Terminal {
  /** Terminal width in columns. It is 0 or undefined if the width is unknown. */
  readonly columns?: number;
  readonly rows?: number;
  write(text: string): unknown;
}

export interface Output {
  readonly isTTY?: boolean;
  readonly columns?: number;
  hasColors?(env: NodeJS.ProcessEnv): boolean;
}

type Environment = NodeJS.ProcessEnv;

/** Returns whether `output` is an interactive terminal outside CI. */
export function canRedraw(output: Output, env: Environment): boolean {
  if (output.isTTY !== true || env["TERM"] === "dumb") return false;
  const ci = env["CI"] ?? "";
  return ci === "" || ci === "0" || ci === "false";
}

/** Returns whether to use color. NO_COLOR takes precedence over FORCE_COLOR, and that over `output`. */
export function hasColor(output: Output, env: Environment): boolean {
  if ((env["NO_COLOR"] ?? "") !== "") return false;
  const forced = env["FORCE_COLOR"] ?? "";
  if (forced !== "") return forced !== "0" && forced !== "false";
  return output.isTTY === true && output.hasColors?.(env) === true;
}

/**
 * Selects Unicode glyphs for UTF-8 locales and ASCII otherwise. Locale variables follow POSIX
 * precedence.
 */
export function glyphsOf(env: Environment): Glyphs {
  if (env["WT_SESSION"] !== undefined) return UNICODE; // Windows Terminal
  const locale = env["LC_ALL"] || env["LC_CTYPE"] || env["LANG"] || "";
  return /utf-?8/i.test(locale) ? UNICODE : ASCII;
}
