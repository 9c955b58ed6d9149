/**
 * Machines for tests, made of Linux network namespaces. All links and firewall rules are inside the
 * namespaces, so the real machine's network is unchanged.
 *
 * @module
 */
import { execFileSync, spawnSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { onTestFinished } from "vitest";

import { findOnPath } from "../../lib/platform/executable.ts";
import { signalProcess } from "../../lib/platform/signal_process.ts";

const DROP_ALL = `table inet partition {
  chain input { type filter hook input priority 0; policy drop; }
  chain output { type filter hook output priority 0; policy drop; }
}`;

/** Returns the reason why this machine cannot create and partition namespaces, if there is one. */
export function missingNamespaceSupport(): string | undefined {
  if (process.platform !== "linux" || process.getuid?.() !== 0) return "requires root on Linux";
  const missing = ["ip", "nft", "unshare"].find((name) => !findOnPath(name, process.env));
  if (missing !== undefined) return `requires ${missing} on PATH`;
  const { status, stderr } = spawnSync("unshare", ["--net", "nft", "list", "ruleset"], {
    encoding: "utf8",
  });
  return status === 0 ? undefined : `cannot use nftables in a namespace: ${stderr.trim()}`;
}

/** A network namespace. It is deleted, with its processes, when the current test finishes. */
export class NetworkNamespace {
  readonly name = `hearsay-${randomUUID().slice(0, 8)}`;
  /** The command prefix that runs a program in this namespace. */
  readonly launcher = ["ip", "netns", "exec", this.name];
  #links = 0;

  constructor() {
    ip(`netns add ${this.name}`);
    onTestFinished(() => {
      this.killProcesses();
      ip(`netns delete ${this.name}`);
    });
    ip(`-n ${this.name} link set lo up`);
  }

  /** Connects `client` with a veth pair and returns the address at which it reaches this namespace. */
  link(client: NetworkNamespace): string {
    const device = `veth${this.#links}`;
    const subnet = `10.0.${this.#links}`;
    this.#links += 1;
    ip(`-n ${this.name} link add ${device} type veth peer name ${device} netns ${client.name}`);
    for (const [i, { name }] of [this, client].entries()) {
      ip(`-n ${name} address add ${subnet}.${i + 1}/24 dev ${device}`);
      ip(`-n ${name} link set ${device} up`);
    }
    return `${subnet}.1`;
  }

  /** Silently drops all packets. Connections stay open, as when a cable is pulled. */
  partition(): void {
    ip(`netns exec ${this.name} nft`, DROP_ALL);
  }

  heal(): void {
    ip(`netns exec ${this.name} nft delete table inet partition`);
  }

  pids(): number[] {
    return ip(`netns pids ${this.name}`).split("\n").filter(Boolean).map(Number);
  }

  killProcesses(): void {
    for (const pid of this.pids()) signalProcess(pid, "SIGKILL");
  }
}

function ip(command: string, ...args: string[]): string {
  return execFileSync("ip", [...command.split(" "), ...args], { encoding: "utf8" });
}
