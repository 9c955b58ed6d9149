/** Tests view selection based on flags and terminal capabilities. */
import { PassThrough } from "node:stream";
import { expect, test } from "vitest";
import { PlainView } from "../../../coordinator/terminal/plain_view.ts";
import { TerminalView } from "../../../coordinator/terminal/terminal_view.ts";
import { createDisplay } from "../../../coordinator/terminal/display.ts";

function environment(isTTY: boolean, env: NodeJS.ProcessEnv = { TERM: "xterm" }) {
  const stream = (): PassThrough => Object.assign(new PassThrough(), { isTTY });
  const stdout = stream();
  const stderr = stream();
  return { env, stdout, stderr };
}

test("uses the live view on a terminal", () => {
  const display = createDisplay({ json: false, live: true }, environment(true));
  expect(display).toBeInstanceOf(TerminalView);
  expect(display).toMatchObject({ wantsBacklogs: true, ownsTerminal: true });
});

test.each<[string, boolean, boolean, NodeJS.ProcessEnv]>([
  ["a pipe", false, true, { TERM: "xterm" }],
  ["--no-live", true, false, { TERM: "xterm" }],
  ["a dumb terminal", true, true, { TERM: "dumb" }],
  ["CI", true, true, { TERM: "xterm", CI: "true" }],
])("writes plain lines to stdout for %s", (_, isTTY, live, env) => {
  const io = environment(isTTY, env);
  const display = createDisplay({ json: false, live }, io);
  expect(display).toBeInstanceOf(PlainView);
  display.note("a line");
  expect(String(io.stdout.read())).toBe("a line\n");
  expect(display.ownsTerminal).toBeUndefined();
});

test("prints status messages to stderr when --json is set, even if stdout is a terminal", () => {
  const io = environment(true);
  createDisplay({ json: true, live: true }, io).note("a line");
  expect(io.stdout.read()).toBeNull();
  expect(String(io.stderr.read())).toBe("a line\n");
});

test("ignores EPIPE on stdout", () => {
  const io = environment(false);
  createDisplay({ json: false, live: true }, io);
  expect(() => io.stdout.emit("error", new Error("EPIPE"))).not.toThrow();
});
