/**
 * Runs a few lines that use the mesh in a process of their own.
 *
 * @module
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { onTestFinished } from "vitest";

import { tempDirectory } from "./hearsay.ts";

const MESH_URL = new URL("../../mesh/mod.ts", import.meta.url);

/** Runs `code` as a module that has imported `Mesh`. `launcher` is a command that starts Node. */
export async function runMeshProgram(
  code: string,
  { env = {}, launcher = [] }: { env?: NodeJS.ProcessEnv; launcher?: readonly string[] } = {},
): Promise<{ code: number | null; stdout: string; stderr: string }> {
  const cwd = tempDirectory();
  writeFileSync(join(cwd, "program.mjs"), `import { Mesh } from "${MESH_URL.href}";\n${code}`);
  const [command, ...args] = [...launcher, process.execPath, "program.mjs"];
  const child = spawn(command, args, { cwd, env: { ...process.env, ...env } });
  onTestFinished(() => void child.kill("SIGKILL"));
  const output = [text(child.stdout), text(child.stderr)] as const;
  const [stdout, stderr] = await Promise.all([...output, once(child, "close")]);
  return { code: child.exitCode, stdout, stderr };
}
