/**
 * Runs a command in a real pseudoterminal using util-linux `script`.
 *
 * @module
 */
import { spawn, spawnSync } from "node:child_process";
import { LONG_TIMEOUT } from "./long_timeout.ts";

/** A chunk of output and its arrival time. */
export interface Chunk {
  readonly atMs: number;
  readonly text: string;
}

export interface PseudoTerminalOptions {
  readonly columns: number;
  readonly rows: number;
  readonly env?: Record<string, string | undefined>;
  readonly cwd?: string;
}

export interface PseudoTerminal {
  readonly pid: number;
  /** Output so far. */
  readonly chunks: readonly Chunk[];
  /** The command's exit code. */
  readonly ended: Promise<number | null>;
  /** Sends keystrokes to the terminal. */
  type(keys: string): void;
  /** Kills the terminal with SIGKILL. */
  kill(): void;
}

/** Returns why pseudoterminals are unavailable, or `undefined` if they are available. */
export function noPseudoTerminal(): string | undefined {
  const { stdout } = spawnSync("script", ["--version"], { encoding: "utf8" });
  return stdout?.includes("util-linux") ? undefined : "util-linux script not found on PATH";
}

/** Starts `command` in a pseudoterminal. The caller must make sure that it exits. */
export function startInTerminal(
  command: readonly string[],
  { columns, rows, env = {}, cwd = process.cwd() }: PseudoTerminalOptions,
): PseudoTerminal {
  const line = `stty cols ${columns} rows ${rows}; exec ${command.map(shellQuote).join(" ")}`;
  const child = spawn("script", ["-qefc", line, "/dev/null"], {
    cwd,
    env: { ...process.env, ...LONG_TIMEOUT, ...PLAIN_TERMINAL, SHELL: "/bin/sh", ...env },
    stdio: ["pipe", "pipe", "inherit"],
  });
  const chunks: Chunk[] = [];
  const startedAtMs = performance.now();
  const decoder = new TextDecoder();
  child.stdout.on("data", (bytes: Buffer) => {
    const text = decoder.decode(bytes, { stream: true });
    chunks.push({ atMs: performance.now() - startedAtMs, text });
  });
  child.stdin.on("error", () => {});
  return {
    pid: child.pid!,
    chunks,
    ended: new Promise((resolve) => {
      child.once("close", (code) => resolve(code));
    }),
    type: (keys) => void child.stdin.write(keys),
    kill: () => void child.kill("SIGKILL"),
  };
}

/** Environment of a standard terminal, independent of where the tests run. */
const PLAIN_TERMINAL = {
  TERM: "xterm-256color",
  LC_ALL: "C.UTF-8",
  CI: undefined,
  NO_COLOR: undefined,
  FORCE_COLOR: undefined,
  NODE_DISABLE_COLORS: undefined,
  NODE_OPTIONS: undefined,
  HEARSAY_NO_LIVE: undefined,
};

function shellQuote(argument: string): string {
  return `'${argument.replaceAll("'", `'\\''`)}'`;
}
