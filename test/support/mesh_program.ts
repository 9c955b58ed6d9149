/**
 * Runs a few lines that use the mesh in a process of their own.
 *
 * @module
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { onTestFinished } from "vitest";

import { type Finished, type Running, tempDirectory } from "./hearsay.ts";

export const MESH_URL: string = new URL("../../mesh/mod.ts", import.meta.url).href;

interface ProgramOptions {
  readonly env?: NodeJS.ProcessEnv;
  /** A command that starts Node. */
  readonly launcher?: readonly string[];
  /** Where to save the program, which decides its project. @default in a new directory */
  readonly path?: string;
  /** @default the program's directory */
  readonly cwd?: string;
}

/** Starts `code` as a module that has imported `Mesh`. It is killed when the test finishes. */
export function startMeshProgram(code: string, options: ProgramOptions = {}): Running {
  const { env = {}, launcher = [], path = join(tempDirectory(), "program.mjs") } = options;
  const { cwd = dirname(path) } = options;
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `import { Mesh } from "${MESH_URL}";\n${code}`);
  const [command, ...args] = [...launcher, process.execPath, path];
  const child = spawn(command, args, { cwd, env: { ...process.env, ...env } });
  onTestFinished(() => void child.kill("SIGKILL"));
  let stdout = "";
  let stderr = "";
  child.stdout.setEncoding("utf8").on("data", (data: string) => (stdout += data));
  child.stderr.setEncoding("utf8").on("data", (data: string) => (stderr += data));
  return {
    process: child,
    pid: child.pid!,
    finished: once(child, "close").then(() => ({ code: child.exitCode, stdout, stderr })),
    stdout: () => stdout,
    stderr: () => stderr,
  };
}

export function runMeshProgram(code: string, options?: ProgramOptions): Promise<Finished> {
  return startMeshProgram(code, options).finished;
}
