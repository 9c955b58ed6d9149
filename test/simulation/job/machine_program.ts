/**
 * The init process of a simulated machine. It runs the command in its arguments, and reports how the
 * command exited and which results are on the disk, as a {@linkcode MachineReport} on stdout.
 *
 * Like an operator or a restart policy, it starts the command again after a signal or a
 * reboot, but not once the command has exited by itself, or after SIGUSR1, which stands for the
 * user's intent to end it.
 *
 * @module
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

export interface MachineReport {
  readonly event: "booted" | "command-exited";
  readonly code?: number | null;
  /** The exit code, once the command has exited by itself and will not be started again. */
  readonly finalCode?: number;
  /** The content of each copy of the secret, by absolute path. */
  readonly files: Readonly<Record<string, string>>;
  /** The directories that have a complete report.html, and a run.json with the outcome. */
  readonly recordedRuns: readonly string[];
}

/** Holds the exit code once the command has exited by itself. */
const FINISHED_FILE = "finished";

const RESTART_DELAY_MS = 1000;

// The machine stays up even while it runs no command.
process.on("SIGHUP", () => {});
let isEnded = false;
process.on("SIGUSR1", () => (isEnded = true));
setInterval(() => {}, 3_600_000);

report({ event: "booted" });
void supervise();

async function supervise(): Promise<void> {
  await sleep(Number(process.env["START_DELAY_MS"] ?? 0));
  while (!fs.existsSync(FINISHED_FILE)) {
    if (isEnded) return;
    const command = spawn(process.execPath, process.argv.slice(2), { stdio: "inherit" });
    // SIGHUP stands for `docker restart`.
    process.removeAllListeners("SIGHUP").on("SIGHUP", () => command.kill("SIGTERM"));
    const [code] = (await once(command, "exit")) as [number | null];
    if (code !== null && !command.killed) {
      fs.writeFileSync("code", String(code));
      fs.fsyncSync(fs.openSync("code", "r"));
      fs.renameSync("code", FINISHED_FILE);
      fs.fsyncSync(fs.openSync(".", "r"));
    }
    report({ event: "command-exited", code });
    await sleep(RESTART_DELAY_MS);
  }
}

function report(fields: Pick<MachineReport, "event" | "code">): void {
  const paths = fs.readdirSync(".", { recursive: true, encoding: "utf8" });
  const copies = paths.filter((path) => /(^|\/)(secret|out)\.txt$/.test(path));
  const files = copies.map((path) => [resolve(path), fs.readFileSync(path, "utf8")] as const);
  const matches = (path: string, pattern: RegExp): boolean =>
    paths.includes(path) && pattern.test(fs.readFileSync(path, "utf8"));
  const recordedRuns = paths.filter(
    (path) =>
      matches(`${path}/report.html`, /<\/html>\s*$/) &&
      matches(`${path}/run.json`, /"result":[^]*\n}\n$/),
  );
  const finalCode = paths.includes(FINISHED_FILE)
    ? Number(fs.readFileSync(FINISHED_FILE, "utf8"))
    : undefined;
  console.log(
    JSON.stringify({ ...fields, finalCode, files: Object.fromEntries(files), recordedRuns }),
  );
}
