/**
 * Kills a run's nodes if the workbench dies without cleaning up. A shell in a separate session
 * waits on a pipe, which closes no matter how the workbench exits.
 *
 * @module
 */
import { type ChildProcess, spawn } from "node:child_process";
import { MARK_VARIABLE, PS_ARGUMENTS } from "./process_group.ts";

/** Prints the IDs of the processes that have the marker. The brackets keep grep from finding itself. */
const FIND_MARKED =
  process.platform === "linux"
    ? `grep -lsz "^${MARK_VARIABLE}=$1" /proc/[0-9]*/environ | cut -d / -f 3`
    : `ps ${PS_ARGUMENTS.join(" ")} | grep "[ ]${MARK_VARIABLE}=$1" | awk '{ print $1 }'`;

/**
 * The watchdog's shell script. It reads commands that register a process group (`+ GROUP`),
 * unregister one (`- GROUP`) or exit (`over`). On EOF, it kills the registered groups and any other
 * process that has the marker environment variable. Because processes may be forking, it repeats
 * the search until two consecutive scans find nothing. Then it removes the nodes' directory.
 */
const SCRIPT = `
groups=
while read -r word group; do
  case $word in
    +) groups="$groups $group" ;;
    -) kept=
      for each in $groups; do [ "$each" = "$group" ] || kept="$kept $each"; done
      groups=$kept ;;
    over) exit 0 ;;
  esac
done
for group in $groups; do kill -KILL "-$group"; done
quiet=0
for round in 1 2 3 4 5 6 7 8 9 10; do
  found=
  for process in $(${FIND_MARKED}); do kill -KILL "$process" && found=yes; done
  if [ -n "$found" ]; then quiet=0; else quiet=$((quiet + 1)); fi
  [ $quiet -ge 2 ] && break
  sleep 0.2
done
rm -rf "$2"
`;

export class Watchdog {
  readonly #shell: ChildProcess;
  readonly #closed: Promise<unknown>;

  /**
   * @param mark The watchdog kills processes whose `HEARSAY_NODE` environment variable starts with
   *   this prefix.
   * @param directory The nodes' working directory.
   */
  constructor(mark: string, directory: string) {
    this.#shell = spawn("/bin/sh", ["-c", SCRIPT, "sh", mark, directory], {
      detached: true,
      stdio: ["pipe", "ignore", "ignore"],
    });
    // If no shell is available, run without a watchdog. Windows ends the nodes by itself.
    this.#shell.on("error", () => {});
    this.#shell.stdin?.on("error", () => {});
    this.#closed = new Promise((resolve) => void this.#shell.once("close", resolve));
    this.#shell.unref();
  }

  /** Registers a process group for cleanup. */
  watch(group: number): void {
    this.#send(`+ ${group}`);
  }

  /** Unregisters a process group that has exited. */
  unwatch(group: number): void {
    this.#send(`- ${group}`);
  }

  /** Stops the watchdog without killing any processes, and waits for it to exit. */
  async stop(): Promise<void> {
    this.#send("over");
    this.#shell.stdin?.end();
    this.#shell.ref();
    await this.#closed;
  }

  #send(line: string): void {
    this.#shell.stdin?.write(`${line}\n`);
  }
}
