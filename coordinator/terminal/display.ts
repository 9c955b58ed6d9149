/**
 * Chooses between the live terminal view and plain output.
 *
 * @module
 */
import type { RunDisplay } from "./run_view.ts";
import { PlainView } from "./plain_view.ts";
import { canRedraw, glyphsOf, hasColor, type Output } from "../../ui/terminal/terminal.ts";
import { TerminalView } from "./terminal_view.ts";

export interface RunDisplayOptions {
  /** Whether stdout is reserved for the JSON result. */
  readonly json: boolean;
  /** Whether to show the live view when stdout is a terminal. */
  readonly live: boolean;
}

/** Environment and output streams. Tests substitute their own. */
export interface RunDisplayEnvironment {
  readonly env: NodeJS.ProcessEnv;
  readonly stdout: NodeJS.WritableStream & Output;
  readonly stderr: NodeJS.WritableStream;
}

export function createDisplay(
  { json, live }: RunDisplayOptions,
  { env, stdout, stderr }: RunDisplayEnvironment = process,
): RunDisplay {
  // A closed pipe (`hearsay run | head`) or terminal must not end the run.
  for (const stream of [stdout, stderr]) stream.on("error", () => {});
  if (json) return new PlainView(stderr, false);
  if (!live || !canRedraw(stdout, env)) return new PlainView(stdout);
  return new TerminalView(stdout, { glyphs: glyphsOf(env), color: hasColor(stdout, env) });
}
