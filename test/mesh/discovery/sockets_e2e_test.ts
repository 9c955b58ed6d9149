/** Tests discovery with real sockets: node:cluster, dual-stack binds and published ports. */
import { execFile, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { expect, test } from "vitest";

import { Mesh, type MeshOptions } from "../../../mesh/mod.ts";
import { missingNamespaceSupport, NetworkNamespace } from "../../support/network_namespaces.ts";
import { IS_LONG } from "../../support/runs.ts";

const WAIT = { timeout: 60_000 };
const TEST_MS = 150_000;

function shell({ name }: NetworkNamespace, script: string): void {
  execFileSync("ip", ["netns", "exec", name, "sh", "-ec", script]);
}

function startNode({ name }: NetworkNamespace, options: MeshOptions) {
  const program = join(import.meta.dirname, "node_program.ts");
  const json = JSON.stringify({ bind: "0.0.0.0:7946", insecure: true, ...options });
  const child = spawn("ip", ["netns", "exec", name, process.execPath, program, json]);
  const keys = new Set<string>();
  createInterface(child.stdout).on("line", (key) => keys.add(key));
  return { child, keys };
}

test(
  "node:cluster workers each get their own socket",
  async () => {
    const program = join(import.meta.dirname, "cluster_program.ts");
    const { stdout } = await promisify(execFile)(process.execPath, [program], WAIT);
    expect(new Set(JSON.parse(stdout) as string[]).size).toBe(2);
  },
  TEST_MS,
);

test(
  "a node bound to [::] joins an IPv4 seed named in /etc/hosts",
  async ({ skip }) => {
    skip(
      !Object.values(networkInterfaces())
        .flat()
        .some((each) => each?.address === "::1"),
      "requires IPv6",
    );
    const keys = [crypto.getRandomValues(new Uint8Array(32))];
    await using a = await Mesh.open({ keys });
    a.set("key", 1);
    const peers = [a.status().address.replace("127.0.0.1", "localhost")];
    await using b = await Mesh.open({ keys, peers, bind: "[::]:0", advertise: "127.0.0.1" });
    await b.joined();
    expect(b.get("key")).toBe(1);
  },
  TEST_MS,
);

test(
  "nodes behind published ports keep replicating after their seed leaves",
  async ({ skip }) => {
    const missing = missingNamespaceSupport();
    skip(missing !== undefined, missing);
    const router = new NetworkNamespace();
    // Containers can reach each other only through the router's published ports.
    shell(
      router,
      `echo 1 > /proc/sys/net/ipv4/ip_forward
    nft 'table ip published {
      chain pre { type nat hook prerouting priority -100; }
      chain filter { type filter hook forward priority 0; policy drop; ct status dnat accept; }
      chain post { type nat hook postrouting priority 100; masquerade random; }
    }'`,
    );
    const start = (i: number) => {
      const container = new NetworkNamespace();
      shell(container, `ip route add default via ${router.link(container)}`);
      shell(
        router,
        `nft add rule ip published pre ip daddr 203.0.113.1 udp dport ${900 + i} dnat to 10.0.${i}.2:7946`,
      );
      return startNode(container, {
        advertise: `203.0.113.1:${900 + i}`,
        peers: ["203.0.113.1:900"],
      });
    };
    const seed = start(0);
    const a = start(1);
    const b = start(2);
    await expect.poll(() => [a.keys.size, b.keys.size], WAIT).toEqual([3, 3]);
    seed.child.stdin.end();
    await once(seed.child, "exit");
    a.child.stdin.write("later\n");
    await expect.poll(() => b.keys.has("later"), WAIT).toBe(true);
  },
  TEST_MS,
);

test.runIf(IS_LONG)(
  "nodes that start before their machines have an address keep replicating after their seed leaves",
  async ({ skip }) => {
    const missing = missingNamespaceSupport();
    skip(missing !== undefined, missing);
    const router = new NetworkNamespace();
    shell(router, "echo 1 > /proc/sys/net/ipv4/ip_forward; ip address add 10.1.0.1/32 dev lo");
    const machines = [new NetworkNamespace(), new NetworkNamespace()];
    const [a, b] = machines.map((machine) => startNode(machine, { peers: ["10.1.0.1:7946"] }));
    await expect.poll(() => [a!.keys.size, b!.keys.size], WAIT).toEqual([1, 1]);
    for (const machine of machines)
      shell(machine, `ip route add default via ${router.link(machine)}`);
    const seed = startNode(router, { bind: "10.1.0.1:7946" });
    await expect.poll(() => [a!.keys.size, b!.keys.size], WAIT).toEqual([3, 3]);
    seed.child.stdin.end();
    await once(seed.child, "exit");
    a!.child.stdin.write("later\n");
    await expect.poll(() => b!.keys.has("later"), WAIT).toBe(true);
  },
  TEST_MS,
);
