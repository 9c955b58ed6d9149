/** Tests discovery with real sockets: node:cluster, dual-stack binds, NAT and firewalls. */
import { execFile, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { expect, test } from "vitest";

import { Mesh, type MeshOptions } from "../../../mesh/mod.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { missingNamespaceSupport, NetworkNamespace } from "../../support/network_namespaces.ts";
import { LONG } from "../../support/runs.ts";
import type { PodReport } from "./pod_program.ts";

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

/** Machines behind one router, and a service name that resolves to the nodes that run on them. */
class PodNetwork {
  readonly #router = new NetworkNamespace();
  readonly #hostsFile = join(tempDirectory(), "hosts");

  constructor() {
    shell(this.#router, "echo 1 > /proc/sys/net/ipv4/ip_forward");
  }

  /** Connects a machine, and returns its IP address. */
  connect(machine: NetworkNamespace): string {
    const gateway = this.#router.link(machine);
    shell(machine, `ip route add default via ${gateway}`);
    return gateway.replace(/1$/, "2");
  }

  /** Sets the addresses of the service name. */
  publish(ips: readonly string[]): void {
    writeFileSync(this.#hostsFile, ips.map((ip) => `${ip} app.test\n`).join(""));
  }

  /** Starts a node whose only seed is the service name. */
  start({ name }: NetworkNamespace) {
    const program = join(import.meta.dirname, "pod_program.ts");
    const options = { bind: "0.0.0.0:7946", peers: ["app.test:7946"], insecure: true };
    // `ip netns exec` creates a mount namespace, so only this process sees the file.
    const launcher = ["sh", "-ec", 'mount --bind "$0" /etc/hosts; exec "$@"', this.#hostsFile];
    const command = [...launcher, process.execPath, program, JSON.stringify(options)];
    const child = spawn("ip", ["netns", "exec", name, ...command]);
    const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
    return {
      /** Writes `keys`, waits until they are replicated, and returns the node's state. */
      async report(keys: readonly string[] = []): Promise<PodReport> {
        child.stdin.write(`${JSON.stringify(keys)}\n`);
        return JSON.parse((await lines.next()).value as string) as PodReport;
      },
      async stop(): Promise<void> {
        child.stdin.end();
        await once(child, "exit");
      },
    };
  }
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

test(
  "nodes that start before their machines have an address keep replicating after their seed leaves",
  { ...LONG, timeout: TEST_MS },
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
);

test(
  "nodes whose first interface is a link-local metadata network reach each other",
  { ...LONG, timeout: TEST_MS },
  async ({ skip }) => {
    const missing = missingNamespaceSupport();
    skip(missing !== undefined, missing);
    const network = new PodNetwork();
    const machines = [1, 2, 3].map(() => new NetworkNamespace());
    const ips = machines.map((machine) => {
      // As on AWS Fargate, every machine has the same address on this interface.
      shell(
        machine,
        `ip link add metadata type veth peer name service
        ip address add 169.254.172.2/22 dev metadata
        ip link set metadata up; ip link set service up`,
      );
      return network.connect(machine);
    });
    network.publish(ips.slice(0, 1));
    const pods = machines.map((machine) => network.start(machine));
    for (const [i, pod] of pods.entries()) {
      await expect.poll(() => pod.report(), WAIT).toMatchObject({ isReady: true, peerCount: 2 });
      expect((await pod.report()).address).toBe(`${ips[i]}:7946`);
    }
    for (const pod of pods) expect((await pod.report(["key"])).confirmedCount).toBe(2);
  },
);

test(
  "a rollout stops while the new pod's firewall drops UDP, and then finishes with all data",
  { ...LONG, timeout: TEST_MS },
  async ({ skip }) => {
    const missing = missingNamespaceSupport();
    skip(missing !== undefined, missing);
    const network = new PodNetwork();
    const machines = [1, 2, 3, 4].map(() => new NetworkNamespace());
    const ips = machines.map((machine) => network.connect(machine));
    network.publish(ips.slice(0, 2));
    const oldPods = machines.slice(0, 2).map((machine) => network.start(machine));
    for (const pod of oldPods)
      await expect.poll(() => pod.report(), WAIT).toMatchObject({ isReady: true, peerCount: 1 });
    await oldPods[0]!.report(Array.from({ length: 100 }, (_, i) => `key ${i}`));

    for (const [i, oldPod] of oldPods.entries()) {
      const machine = machines[i + 2]!;
      shell(
        machine,
        `nft 'table inet firewall {
          chain input { type filter hook input priority 0; iifname != lo udp dport 7946 drop; }
        }'`,
      );
      // The new pod finds itself behind the service name, next to seeds that seem to be silent.
      network.publish(ips.slice(i, i + 3));
      const pod = network.start(machine);
      await expect
        .poll(() => pod.report(), WAIT)
        .toSatisfy(({ isReady, reason }: PodReport) => isReady || reason === "seed-silent");
      expect(await pod.report()).toMatchObject({ isReady: false, size: 0 });

      shell(machine, "nft delete table inet firewall");
      await expect.poll(async () => (await pod.report()).isReady, WAIT).toBe(true);
      expect((await pod.report()).size).toBe(100);
      await oldPod.stop();
    }
  },
);
