/**
 * A private network namespace for one cluster. The kernel's loopback counter then measures every
 * system in the same way, including IP headers, acknowledgments and retransmissions.
 *
 * @module
 */
import { type ChildProcess, execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { track } from "../peer.ts";

export const NO_NAMESPACES = "counting bytes needs user namespaces, unshare, nsenter and ip";
export const NO_FIREWALL = "dropping packets needs user namespaces, unshare, nsenter, ip and nft";

const UNSHARE_ARGS = ["--map-root-user", "--net", "sh", "-c"];
const SETUP = "ip link set lo up && command -v nsenter";

export class Network {
  /** Keeps the namespace alive until its stdin closes. */
  readonly #holder: ChildProcess | undefined;

  private constructor(holder?: ChildProcess) {
    this.#holder = holder;
  }

  /** Creates a namespace. Falls back to the machine's loopback interface, without byte counts. */
  static async open(): Promise<Network> {
    if (spawnSync("unshare", [...UNSHARE_ARGS, SETUP]).status !== 0) return new Network();
    const holder = track(spawn("unshare", [...UNSHARE_ARGS, `${SETUP} && exec cat`]));
    await once(holder.stdout, "data");
    return new Network(holder);
  }

  /** Returns whether {@linkcode Network.drop} works on this machine. */
  static canDrop(): boolean {
    return spawnSync("unshare", [...UNSHARE_ARGS, `${SETUP} && nft list tables`]).status === 0;
  }

  /** Prefix for a command line that runs a program in this network. */
  get launcher(): string[] {
    if (this.#holder === undefined) return [];
    return ["nsenter", `--target=${this.#holder.pid}`, "--user", "--net", "--preserve-credentials"];
  }

  /** Returns the bytes sent by all processes so far, or NaN without a namespace. */
  sentBytes(): number {
    if (this.#holder === undefined) return Number.NaN;
    const counters = readFileSync(`/proc/${this.#holder.pid}/net/dev`, "utf8");
    return Number(/\blo:\s*(\d+)/.exec(counters)![1]);
  }

  /** Drops a random fraction of a protocol's packets on arrival, so that senders see no error. */
  drop(protocol: "udp" | "tcp", fraction: number): void {
    const [command, ...args] = this.launcher;
    // Without a namespace, the rule would change the machine's own firewall.
    if (command === undefined) throw new Error(NO_FIREWALL);
    const rule = `ip protocol ${protocol} numgen random mod 100 <= ${Math.round(100 * fraction) - 1} drop`;
    const table = `table ip loss { chain input { type filter hook input priority 0; ${rule}; }; }`;
    execFileSync(command, [...args, "nft", table]);
  }

  close(): void {
    this.#holder?.kill();
  }
}
