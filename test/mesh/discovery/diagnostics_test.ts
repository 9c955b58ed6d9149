/** Tests that misconfigurations are reported promptly, and that normal operation is quiet. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";

import { Mesh, MeshObserver, type MeshOptions } from "../../../mesh/mod.ts";
import { type MeshSimulation, simulateMesh } from "../../support/simulated_mesh.ts";
import { recordingLogger } from "./recording_logger.ts";

const KEYS = [new Uint8Array(32).fill(1)];
const OTHER_KEYS = [new Uint8Array(32).fill(2)];
const GUIDE = readFileSync(new URL("../../../docs/mesh/reference.md", import.meta.url), "utf8");

type Setup = MeshOptions | ((sim: MeshSimulation) => MeshOptions | Promise<MeshOptions>);

/** Simulated hosts have no loopback interface, so relabel a normal socket. */
function onLoopback(sim: MeshSimulation): MeshOptions {
  const { platform } = sim.host("other").spawn();
  const bindUdp = async () => ({
    ...(await platform.bindUdp("0.0.0.0", 0)),
    host: "127.0.0.1",
    isLoopback: true,
  });
  return { platform: { ...platform, bindUdp } };
}

/** An address that belongs to no real machine (RFC 5737). */
const REMOTE_IP = "203.0.113.9";

test.each<[string, Setup, string]>([
  [
    "a loopback bind with a remote seed",
    (sim) => ({ ...onLoopback(sim), peers: [`${REMOTE_IP}:1`] }),
    "bound to the loopback address",
  ],
  [
    "a loopback bind with a remote name",
    (sim) => ({ ...onLoopback(sim), peers: ["remote.test:1"] }),
    "bound to the loopback address",
  ],
  ["a public bind without keys", { keys: [], insecure: false }, "without encryption"],
  ["a port in use", (sim) => sim.open("node").then(() => ({})), "the port is in use"],
  ["a bind to a foreign address", { bind: `${REMOTE_IP}:1` }, "does not have that address"],
  ["an advertised wildcard", { advertise: "0.0.0.0" }, "wildcard address"],
  [
    "an advertised loopback address",
    { advertise: "127.0.1.1", peers: [`${REMOTE_IP}:1`] },
    "advertises the loopback address",
  ],
  ["a misspelled advertised name", { advertise: "typo.test" }, "the name does not resolve"],
  ["an unreachable advertised host", { advertise: REMOTE_IP }, "at its advertised address"],
  ["another node's advertised address", { advertise: "seed.test" }, "at its advertised address"],
  ["an IPv6 seed on IPv4", { peers: ["[2001:db8::1]:1"] }, "bound to an IPv4 address"],
  ["a seed without a port", { peers: ["seed.test"] }, "peers must be an array of strings"],
  ["an IPv6 seed without a port", { peers: ["fd00::1"] }, "peers must be an array of strings"],
  ["a misspelled seed", { peers: ["typo.test:7946"] }, "the name does not resolve"],
  [
    "an unresponsive name server",
    (sim) => ({
      bind: "0.0.0.0:1",
      peers: ["seed.test:7946"],
      platform: { ...sim.host("other").spawn().platform, lookup: () => new Promise(() => {}) },
    }),
    "DNS lookup has not completed",
  ],
  ["a wrong seed port", { peers: ["seed.test:1"] }, "no response from"],
  [
    "a firewall between the nodes of a service",
    (sim) => {
      sim.partition(["seed"]);
      sim.cluster.dns.set("service.test", [sim.host("node").ip, sim.host("seed").ip]);
      return { peers: ["service.test:7946"] };
    },
    "no response from",
  ],
  ["a wrong key", { keys: OTHER_KEYS }, "encryption keys differ"],
  ["a missing key", { keys: [] }, "only one side has an encryption key"],
  ["a wrong cluster name", { cluster: "staging" }, "cluster names differ"],
  ["a duplicate ID", { id: "seed" }, "another node is named"],
])("%s is reported once, within 5 s, with a documented cause", (_, setup, cause) =>
  simulateMesh(async (sim) => {
    const { warnings, dns } = sim.cluster;
    dns.set("remote.test", [REMOTE_IP]);
    await sim.open("seed", { keys: KEYS });
    await sim.sleep(2000);
    const options = typeof setup === "function" ? await setup(sim) : setup;
    await sim
      .open("node", { seeds: ["seed"], keys: KEYS, ...options })
      .catch((error: Error) => warnings.push(error));
    await sim.until(() => warnings.length > 0, 5000);
    await sim.sleep(5000);
    const [first, ...others] = warnings.map(({ message }) => message);
    expect(first).toContain(cause);
    // If the problem keeps the node from joining, one more warning says so.
    expect([[], [expect.stringMatching(/^not starting a new mesh/)]]).toContainEqual(others);
    expect(GUIDE).toContain(`| ${cause} |`);
  }),
);

test("a silent UDP seed is reported with the hint that an HTTP address does not work", () =>
  simulateMesh(async (sim) => {
    const mesh = await sim.open("node", { seeds: ["web"] });
    await sim.sleep(5000);
    expect(mesh.status().seeds[0]!.lastError?.message).toContain("UDP address and not an HTTP one");
  }));

test("a real loopback socket with a remote seed is rejected", async () => {
  const peers = [`${REMOTE_IP}:7946`];
  await expect(Mesh.open({ peers })).rejects.toThrow("bound to the loopback address");
  await expect(MeshObserver.open({ peers, event() {} })).rejects.toThrow(
    "bound to the loopback address",
  );
});

test("an IPv6 bind address without a port is rejected", async () => {
  await expect(Mesh.open({ bind: "::1" })).rejects.toThrow("bind must be a port number");
});

test("a staggered start, absent seeds and a shutdown cause no warning", () =>
  simulateMesh(async (sim) => {
    const peers = ["a", "b", "absent"].map((name) => `${name}.test:7946`);
    await sim.open("a", { peers, bootstrapExpect: 2 });
    await sim.sleep(2500);
    const b = await sim.open("b", { peers, bootstrapExpect: 2 });
    await sim.sleep(10_000);
    await b.close();
    await sim.sleep(10_000);
    expect(sim.cluster.warnings).toEqual([]);
  }));

test("a program that blocks its event loop after opening causes no warning", () =>
  simulateMesh(async (sim) => {
    await sim.open("a");
    await sim.open("b", { seeds: ["a"] });
    sim.process("b").pause();
    await sim.sleep(4000);
    sim.process("b").resume();
    await sim.sleep(5000);
    expect(sim.cluster.warnings).toEqual([]);
  }));

test("an advertised address that is reachable but is not the source address causes no warning", () =>
  simulateMesh(async (sim) => {
    const { networkInterface } = sim.host("b");
    networkInterface.bind("0.0.0.0", 9000, (...packet) =>
      networkInterface.receiverAt(7946)?.(...packet),
    );
    const a = await sim.open("a");
    await sim.open("b", { seeds: ["a"], advertise: "b.test:9000" });
    await sim.sleep(10_000);
    expect(a.peers).toMatchObject([{ address: `${networkInterface.ip}:9000`, status: "alive" }]);
    expect(sim.cluster.warnings).toEqual([]);
  }));

test.each(["member", "observer"])("a logger receives each seed change once (%s)", (role) =>
  simulateMesh(async (sim) => {
    const { logger, linesOf } = recordingLogger();
    const { platform } = sim.host("a").spawn();
    const options = { logger, platform, keys: KEYS, bind: "0.0.0.0:1", peers: ["b.test:7946"] };
    const node = await (role === "member"
      ? Mesh.open(options)
      : MeshObserver.open({ ...options, event() {} }));
    const seeds = () => (node instanceof Mesh ? node.status() : node).seeds;
    await sim.sleep(10_000);
    await sim.open("b", { keys: OTHER_KEYS });
    await sim.sleep(15_000);
    expect(seeds()).toMatchObject([{ state: "failed", lastError: { reason: "key" } }]);
    sim.kill("b");
    await sim.open("b", { keys: KEYS });
    await sim.sleep(10_000);
    expect(seeds()).toEqual([
      { address: "b.test:7946", state: "connected", resolved: [sim.address("b")] },
    ]);
    expect(linesOf("seed_changed")).toMatchObject([
      { reason: "dns" },
      { reason: "key" },
      { state: "connected" },
    ]);
    expect(linesOf("member_changed")).toMatchObject([
      { node: node.id, member: "b", kind: "joined" },
    ]);
    expect(sim.cluster.warnings).toEqual([]);
  }),
);

test("refused handshakes from many addresses are logged at most ten times per minute", () =>
  simulateMesh(async (sim) => {
    const { logger, linesOf } = recordingLogger();
    await sim.open("a", { logger, keys: KEYS });
    for (let i = 0; i < 15; i++) await sim.open(`stranger${i}`, { seeds: ["a"], keys: OTHER_KEYS });
    await sim.sleep(3000);
    expect(linesOf("handshake_rejected")).toHaveLength(10);
  }));

test("a disk error goes to the logger instead of a process warning", () =>
  simulateMesh(async (sim) => {
    const { logger, linesOf } = recordingLogger();
    const mesh = await sim.open("a", { logger, dir: "/data" });
    sim.host("a").disk.capacityBytes = 0;
    mesh.set("key", 1);
    await sim.sleep(5000);
    expect(linesOf("disk_error")).toMatchObject([{ err: { code: "ENOSPC" } }]);
    expect(sim.cluster.warnings).toEqual([]);
  }));
