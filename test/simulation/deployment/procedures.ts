/**
 * The procedures of docs/mesh/deployment.md, including the ways in which an operator gets them
 * wrong, and the conditions that the guide says a mesh tolerates.
 *
 * @module
 */
import { crc32 } from "node:zlib";
import { ByteWriter } from "../../../lib/bytes.ts";
import type { VersionVector } from "../../../lib/version_vector.ts";
import type { Mesh } from "../../../mesh/mod.ts";
import { decodeControl, HELLO, RESET } from "../../../mesh/transport/datagrams/control.ts";
import { KEY_BYTES } from "../../../mesh/transport/datagrams/seal.ts";
import type { ProcedureName } from "./deployment.ts";
import type { DeployedNode, NodeConfig } from "./deployed_node.ts";
import { DATA_DIRECTORY, PORT } from "./node_config.ts";
import { addressOf, type Operator, SERVICE_PEERS } from "./operator.ts";

export const PROCEDURES: Readonly<
  Record<ProcedureName, <App>(operator: Operator<App>) => Promise<void>>
> = {
  replace,
  "replace-wrong-key": (operator) => replaceWrongly(operator, "key"),
  "replace-wrong-cluster": (operator) => replaceWrongly(operator, "cluster"),
  "replace-wrong-version": (operator) => replaceWrongly(operator, "version"),
  "replace-behind-firewall": replaceBehindFirewall,
  "replace-overlapping": replaceOverlapping,
  "restart-with-new-id": restartWithNewId,
  "restart-in-turn": restartInTurn,
  "restart-without-one": restartWithoutOne,
  "replace-after-crash": replaceAfterCrash,
  "pause-after-open": pauseAfterOpen,
  "scale-in": (operator) => scaleIn(operator, 0),
  "scale-in-while-joining": (operator) => scaleIn(operator, operator.pick([1, 2, 3])),
  "restart-all": restartAll,
  "upgrade-through-directory": upgradeThroughDirectory,
  "rotate-key-by-keyring": rotateByKeyring,
  "rotate-key-by-restarts": rotateByRestarts,
  "restore-into-mesh": restoreIntoMesh,
  "restore-as-new-cluster": restoreAsNewCluster,
  suspend,
  "flapping-link": flapLink,
  "late-address": startBeforeNetwork,
  "crash-during-overload": crashDuringOverload,
};

/** The procedures that consist of a fault or have tight time limits, and get no random fault. */
export const HAS_OWN_FAULTS: ReadonlySet<ProcedureName> = new Set([
  "restart-in-turn",
  "restart-without-one",
  "replace-after-crash",
  "pause-after-open",
  "suspend",
  "flapping-link",
  "late-address",
  "crash-during-overload",
]);

/** Time after which a rollout gives up on a new node. It is several seed timeouts. */
const ROLLOUT_TIMEOUT_MS = 20_000;

/** The documented time within which a restarted first node has the data again. */
const REFILL_MS = 3000;

/** The documented waits of `joined()` for a silent seed and a silent member, and time for the sync. */
const JOIN_AFTER_CRASH_MS = 500 + 2000 + 1000;

/** Pauses that are longer than the seed timeout. */
const START_PAUSES_MS = [6000, 20_000];

/** Several rounds, because a node has to leave at just the wrong moment to delay a write. */
const OVERLAP_ROUNDS = 3;

/** The writes during one round, which takes about 100 ms. */
const OVERLAP_WRITES = 20;
const OVERLAP_WRITE_INTERVAL_MS = 5;

/** Time to live of the key that expires during a suspend. */
const SHORT_TTL_MS = 5000;

/** The documented bound on the error of mesh time. */
const SKEW_BOUND_MS = 1000;

/** Times for which a flapping link is down and up, from a blip to longer than failure detection. */
const FLAP_CYCLES_MS = [
  [300, 1700],
  [3000, 7000],
  [8000, 22_000],
  [20_000, 15_000],
] as const;

/** Long enough for every member to measure several slow round trips. */
const OVERLOAD_MS = 45_000;

/** Time allowed for one stretched probe interval and the longest regular suspicion timeout. */
const DETECTION_MS = 75_000;

/** Offset of the protocol version in a control datagram. */
const VERSION_OFFSET = 5;

const WRONG_KEY = new Uint8Array(KEY_BYTES).fill(0xff);

/** Replaces every member, and stops each one only after its successor is ready. */
async function replace<App>(operator: Operator<App>): Promise<void> {
  for (const old of operator.members) {
    await operator.join([operator.create()]);
    operator.write(old);
    await operator.handOff(old);
  }
}

/**
 * Rolls out nodes that the members must refuse. Like a rollout controller, the operator sees only
 * readiness, and replaces every member if the new nodes claim to be ready.
 */
async function replaceWrongly<App>(
  operator: Operator<App>,
  mistake: "key" | "cluster" | "version",
): Promise<void> {
  const { insecure } = operator.settings;
  const overrides: Partial<NodeConfig> = {
    key: { keys: [WRONG_KEY], insecure: false },
    cluster: { cluster: "misspelled" },
    version: {},
  }[mistake];
  const reason = mistake === "key" && insecure ? "encryption" : mistake;
  const upgraded = new Set<string>();
  const stopRewriting = operator.context.cluster.network.rewrite(({ from, to, bytes }) =>
    shiftVersion(bytes, Number(upgraded.has(from)) - Number(upgraded.has(to))),
  );
  // Two new nodes accept each other, which must not make them ready either.
  const batchSize = operator.pick([1, 2]);
  for (const old of operator.members) {
    const batch = Array.from({ length: batchSize }, () => operator.create(overrides));
    if (mistake === "version") for (const { config } of batch) upgraded.add(config.id);
    await operator.start(batch);
    if (!(await operator.becomesReady(batch, ROLLOUT_TIMEOUT_MS))) {
      for (const node of batch) {
        const { seeds } = operator.meshOf(node).status();
        if (!seeds.some(({ lastError }) => lastError?.reason === reason))
          await operator.fail("readiness", `does not report "${reason}" for any seed`, node);
      }
      for (const node of batch) await operator.stop(node);
      return stopRewriting();
    }
    operator.members = [...operator.members, ...batch];
    await operator.leave(old);
  }
  await operator.settle();
  await operator.fail("readiness", `nodes with a wrong ${mistake} became ready`);
}

/** Rolls out nodes that are their own seeds and reach each other, but none of the members. */
async function replaceBehindFirewall<App>(operator: Operator<App>): Promise<void> {
  const { members } = operator;
  const batch = Array.from({ length: operator.pick([1, 2]) }, () => operator.create());
  const peers = operator.pick([SERVICE_PEERS, [...members, ...batch].map(addressOf)]);
  const bootstrapExpect = operator.pick([undefined, batch.length + 1]);
  for (const node of batch) node.config = { ...node.config, peers, bootstrapExpect };
  const removeFirewall = operator.context.cluster.network.partition(
    batch.map(({ host }) => host.name),
  );
  await operator.start(batch);
  // What a node writes before it has ever joined is not the mesh's data, even after a restart.
  for (const node of batch) {
    if (node.config.dir === undefined || operator.pick([false, true])) continue;
    operator.write(node);
    await operator.stop(node);
    await operator.start([node]);
  }
  if (await operator.becomesReady(batch, ROLLOUT_TIMEOUT_MS))
    await operator.fail("readiness", "became ready although the members are silent", batch[0]);
  for (const node of batch) {
    const { join } = operator.meshOf(node).status();
    const expected = bootstrapExpect === undefined ? "seed-silent" : "too-few-nodes";
    if (join.state !== "waiting" || join.reason !== expected)
      await operator.fail("readiness", `reports ${JSON.stringify(join)}, not "${expected}"`, node);
  }
  operator.expectFault(0);
  removeFirewall();
  await Promise.all(batch.map((node) => operator.awaitReady(node)));
  operator.members = [...members, ...batch];
}

async function replaceOverlapping<App>(operator: Operator<App>): Promise<void> {
  await operator.grow(3);
  for (let round = 0; round < OVERLAP_ROUNDS; round++) await replaceTwo(operator);
}

/** Replaces two members at almost the same time, under a steady load of confirmed writes. */
async function replaceTwo<App>(operator: Operator<App>): Promise<void> {
  const { cluster } = operator.context;
  const serving = new Set(operator.members);
  const calls = new Map<DeployedNode<App>, Promise<unknown>>();
  const replacements = operator.members.slice(0, 2).map(async (old) => {
    await cluster.sleep(operator.pick([0, 10, 30]));
    // The other members learn of the successor later than its seed, so it misses some of their writes.
    const successor = operator.create({ peers: operator.seedsThrough(old) });
    await operator.join([successor]);
    serving.add(successor).delete(old);
    await calls.get(old);
    operator.write(old);
    await operator.handOff(old);
  });
  for (let left = OVERLAP_WRITES; left > 0; left--) {
    const node = operator.pick([...serving]);
    calls.set(node, Promise.all([calls.get(node), operator.replicate(node)]));
    await cluster.sleep(OVERLAP_WRITE_INTERVAL_MS);
  }
  await Promise.all([...replacements, ...calls.values()]);
}

/** Crashes a member and restarts it under another ID, as happens with the default random IDs. */
async function restartWithNewId<App>(operator: Operator<App>): Promise<void> {
  await operator.grow(operator.pick([2, 3]));
  const node = operator.pick(operator.members);
  operator.members = operator.members.filter((member) => member !== node);
  node.kill();
  await operator.context.cluster.sleep(operator.pick([0, 300]));
  reconfigure(operator, node);
  node.config = { ...node.config, id: `${node.config.id}-new` };
  await operator.join([node]);
  for (const member of operator.members) await operator.replicate(member);
}

/** Restarts the nodes one at a time. As in the tutorial, the first has no seeds and is the only seed. */
async function restartInTurn<App>(operator: Operator<App>): Promise<void> {
  const { cluster } = operator.context;
  const old = operator.members;
  const first = operator.create({ peers: SERVICE_PEERS });
  const others = Array.from({ length: operator.pick([1, 2, 2, 4]) }, () =>
    operator.create({ peers: [addressOf(first)] }),
  );
  for (const node of [first, ...others]) await operator.join([node]);
  for (const node of old) await operator.handOff(node);
  first.config = { ...first.config, peers: [] };
  const suffix = operator.pick(["", "-new"]);
  for (const node of [first, ...others]) {
    operator.write(node);
    await operator.handOff(node, []);
    const written = operator.write();
    const downMs = operator.pick([0, 1200, 8000]);
    await cluster.sleep(downMs);
    // A longer outage would take too long to simulate, but its effect is that the node is reaped.
    if (downMs > 0)
      for (const member of operator.members) operator.meshOf(member).removeMember(node.config.id);
    node.config = { ...node.config, id: node.config.id + suffix };
    // The first node is ready without the data, and so is a node that joins it before it is found.
    await operator.startReady([node], new Map());
    operator.members = [...operator.members, node];
    const hasData = (): boolean => operator.has(node, written);
    if (operator.pick([false, true]))
      await operator.expect("readiness", "a restarted node stays empty", hasData, REFILL_MS);
  }
}

/** Kills all members, and starts all but one, which their seeds or `bootstrapExpect` still include. */
async function restartWithoutOne<App>(operator: Operator<App>): Promise<void> {
  const gone = operator.pick(operator.members);
  await operator.join([operator.create({ dir: DATA_DIRECTORY })]);
  await operator.settle();
  await Promise.all(operator.members.map((node) => operator.meshOf(node).flush()));
  const bootstrapExpect = operator.pick([undefined, operator.members.length]);
  const peers = bootstrapExpect === undefined ? operator.members.map(addressOf) : SERVICE_PEERS;
  operator.crash(gone);
  for (const node of operator.members) {
    node.kill();
    node.config = { ...node.config, ...operator.settings, peers, bootstrapExpect };
  }
  await operator.startReady(operator.members);
}

/** Starts a node while the members still list one that has crashed. */
async function replaceAfterCrash<App>(operator: Operator<App>): Promise<void> {
  await operator.grow(3);
  // Each seed adds a round trip to the sync, so list only as many as the guide recommends.
  const node = operator.create({ peers: operator.members.slice(0, 3).map(addressOf) });
  operator.crash(operator.pick(operator.members));
  await operator.start([node]);
  if (!(await operator.becomesReady([node], JOIN_AFTER_CRASH_MS)))
    await operator.fail("prompt_completion", "joined() waits for a crashed member", node);
  await operator.awaitReady(node);
  operator.members = [...operator.members, node];
}

/** Pauses a node that may start a mesh on its own, before any seed has had time to answer it. */
async function pauseAfterOpen<App>(operator: Operator<App>): Promise<void> {
  const node = operator.create({ bootstrapExpect: 1 });
  const peers = operator.pick([SERVICE_PEERS, [...operator.members, node].map(addressOf)]);
  node.config = { ...node.config, peers };
  await operator.start([node]);
  node[operator.pick(["pause", "suspend"] as const)]();
  operator.context.cluster.after(operator.pick(START_PAUSES_MS), () => node.resume());
  await operator.awaitReady(node);
  operator.members = [...operator.members, node];
}

/** Shuts down several members at once, sometimes while the others are briefly unreachable. */
async function scaleIn<App>(operator: Operator<App>, joiningCount: number): Promise<void> {
  const { cluster } = operator.context;
  await operator.grow(operator.pick([3, 4, 6]));
  const { members } = operator;
  const stayingCount = Math.min(operator.pick([1, 1, 2, 3]), members.length - 2);
  const staying = members.slice(-stayingCount);
  const leaving = members.slice(0, -stayingCount);
  const joining = Array.from({ length: joiningCount }, () =>
    operator.create({ peers: SERVICE_PEERS }),
  );
  // The outage is too short for the failure detector, so every drain must still find a peer.
  const outageMs = operator.pick([0, 0, 300, 800]);
  if (outageMs > 0) {
    operator.expectFault(outageMs);
    cluster.after(outageMs, cluster.network.partition(staying.map(({ host }) => host.name)));
  }
  const spreadMs = operator.pick([0, 10, 200]);
  const departures = leaving.map(async (node) => {
    await cluster.sleep(operator.pick([0, 1, 2]) * spreadMs);
    operator.write(node);
    await operator.handOff(node, outageMs > 0 ? [] : staying);
  });
  await Promise.all([operator.join(joining), ...departures]);
}

/** Stops all members at once and starts them again, as an upgrade with a directory does. */
async function restartAll<App>(operator: Operator<App>): Promise<void> {
  // The data can survive only on an intact disk.
  if (
    operator.members.every(
      ({ config, storage }) => config.dir === undefined || storage.mayBeCorrupt,
    )
  )
    await operator.join([operator.create({ dir: DATA_DIRECTORY })]);
  await operator.settle();
  const { members } = operator;
  const results = await Promise.all(members.map((node) => operator.leave(node)));
  if (results.includes(true))
    await operator.fail("drain_handoff", "drain() reported a handoff, but every node was leaving");
  const bootstrapExpect = operator.pick([undefined, members.length]);
  for (const node of members) reconfigure(operator, node, bootstrapExpect);
  await operator.join(members);
}

/** Moves the data through a temporary node's directory to new nodes with another cluster name. */
async function upgradeThroughDirectory<App>(operator: Operator<App>): Promise<void> {
  const { members } = operator;
  const carrier = operator.create({ dir: DATA_DIRECTORY });
  await operator.startReady([carrier]);
  await operator.stop(carrier);
  await Promise.all(members.map((node) => operator.leave(node)));
  operator.settings = { ...operator.settings, cluster: "upgraded" };
  reconfigure(operator, carrier);
  await operator.join([carrier]);
  await operator.join(members.map(() => operator.create()));
  await operator.handOff(carrier);
}

async function rotateByKeyring<App>(operator: Operator<App>): Promise<void> {
  const [oldKey, newKey] = keysOfRotation(operator);
  await operator.grow(2);
  for (const step of ["add", "use", "remove"] as const) {
    for (const node of operator.members) {
      operator.meshOf(node).keyring[step](step === "remove" ? oldKey : newKey);
      operator.write(node);
      await operator.context.cluster.sleep(operator.pick([0, 200]));
    }
    await operator.settle();
  }
  operator.settings = { ...operator.settings, keys: [newKey] };
  await operator.join([operator.create()]);
}

async function rotateByRestarts<App>(operator: Operator<App>): Promise<void> {
  const [oldKey, newKey] = keysOfRotation(operator);
  await operator.grow(2);
  for (const keys of [[oldKey, newKey], [newKey, oldKey], [newKey]]) {
    operator.settings = { ...operator.settings, keys };
    for (const node of operator.members) {
      operator.write(node);
      await operator.handOff(node);
      reconfigure(operator, node);
      await operator.join([node]);
    }
  }
}

/** Restores a backup into the running mesh, which must keep its later writes. */
async function restoreIntoMesh<App>(operator: Operator<App>): Promise<void> {
  const { restored } = await backUp(operator, {});
  operator.write();
  await operator.settle();
  await operator.join([restored]);
}

/** Returns to the state of a backup under a new cluster name, while the old mesh is running. */
async function restoreAsNewCluster<App>(operator: Operator<App>): Promise<void> {
  const cluster = "restored";
  const { restored, saved } = await backUp(operator, { cluster, peers: [] });
  const later = operator.write();
  // The second seed is stale: it belongs to the old cluster, which refuses the node.
  const empty = operator.create({
    cluster,
    peers: [restored, operator.pick(operator.members)].map(addressOf),
  });
  for (const node of [restored, empty]) await operator.startReady([node], saved);
  for (const node of [empty, restored]) {
    if (operator.has(node, later))
      await operator.fail("cluster_separation", "has a later write of the old cluster", node);
    await operator.stop(node);
  }
}

/** Suspends a machine for longer than a TTL, and uses the node as soon as it resumes. */
async function suspend<App>(operator: Operator<App>): Promise<void> {
  const { cluster } = operator.context;
  await operator.grow(2);
  for (const node of operator.members) node.setClock(0);
  await operator.expect("clock_skew", "mesh time did not follow the corrected clocks", () =>
    operator.members.every((node) => {
      const wallMs = node.running!.process.platform.wallMs();
      return Math.abs(operator.meshOf(node).nowMs() - wallMs) <= SKEW_BOUND_MS;
    }),
  );
  const sleeper = operator.pick(operator.members);
  const maps = operator.members.map((node) => operator.meshOf(node).map("sessions"));
  const own = operator.meshOf(sleeper).map("sessions");
  operator.pick(maps).set("old", true, { ttlMs: SHORT_TTL_MS });
  await cluster.until(() => own.has("old"), SHORT_TTL_MS);
  const sleepMs = operator.pick([30_000, 60_000]);
  sleeper.suspend();
  await cluster.sleep(sleepMs);
  sleeper.resume();
  if (own.has("old")) await operator.fail("suspend", "serves an expired key", sleeper);
  // By the node's old time, this deadline would already have passed.
  const ttlMs = sleepMs - SHORT_TTL_MS;
  own.set("new", true, { ttlMs });
  const isEverywhere = (): boolean => maps.every((map) => map.has("new"));
  await operator.expect(
    "suspend",
    "a key written on resume was never visible",
    isEverywhere,
    ttlMs,
  );
}

/** Joins and replicates in both directions over a link that never stays up. */
async function flapLink<App>(operator: Operator<App>): Promise<void> {
  const { cluster } = operator.context;
  const [downMs, upMs] = operator.pick(FLAP_CYCLES_MS);
  const node = operator.create();
  let cancel: () => void;
  const flap = (isUp: boolean, forMs: number = isUp ? upMs : downMs): void => {
    node.setLink(isUp);
    cancel = cluster.after(forMs, () => flap(!isUp));
  };
  // The first outage begins during the handshake or the initial sync.
  flap(true, operator.pick([0, 10, 30, 300]));
  await operator.join([node]);
  for (let round = 0; round < 2; round++) {
    await cluster.until(() => !node.host.networkInterface.isUp, upMs);
    operator.write(node);
    operator.write();
    await operator.settle();
  }
  cancel!();
  node.setLink(true);
}

/** Starts two nodes on a wildcard address before their machines have one. Then their seed leaves. */
async function startBeforeNetwork<App>(operator: Operator<App>): Promise<void> {
  const { cluster } = operator.context;
  const seed = operator.pick(operator.members);
  const nodes = [0, 1].map(() =>
    operator.create({ bind: `0.0.0.0:${PORT}`, peers: [addressOf(seed)] }),
  );
  for (const { host } of nodes) {
    cluster.network.setAddress(host.networkInterface, undefined);
    cluster.after(operator.pick([100, 3000, 20_000]), () =>
      cluster.network.setAddress(host.networkInterface, host.ip),
    );
  }
  await operator.join(nodes);
  await operator.settle();
  await operator.handOff(seed);
  for (const node of nodes) operator.write(node);
  await operator.expect("late_address", "a node does not advertise its machine's address", () =>
    nodes.every((node) => operator.meshOf(node).status().address === addressOf(node)),
  );
}

/**
 * Crashes a member while slow round trips have stretched the failure detector's timeouts. The
 * operator removes it on all members but one, which then has to detect the failure without help.
 */
async function crashDuringOverload<App>(operator: Operator<App>): Promise<void> {
  const { cluster } = operator.context;
  await operator.grow(3);
  const copies = [{ delayMs: operator.pick([2000, 3500]), bytes: undefined, toSender: false }];
  cluster.network.inject({ decide: () => ({ kind: "deliver", copies, firings: [] }) });
  await cluster.sleep(OVERLOAD_MS);
  const victim = operator.pick(operator.members);
  const { id } = victim.config;
  operator.crash(victim);
  const meshes = operator.members.map((node) => operator.meshOf(node));
  const statusAt = ({ peers }: Mesh): string | undefined =>
    peers.find((peer) => peer.id === id)?.status;
  const findAccuser = (): Mesh | undefined => meshes.find((mesh) => statusAt(mesh) === "suspect");
  await cluster.until(() => findAccuser() !== undefined, OVERLOAD_MS);
  const accuser = findAccuser();
  cluster.network.heal();
  const isDetected = (): boolean => {
    for (const mesh of meshes)
      if (mesh !== accuser && statusAt(mesh) === "suspect") mesh.removeMember(id);
    return meshes.every((mesh) => statusAt(mesh) !== "alive" && statusAt(mesh) !== "suspect");
  };
  const failure = `the killed ${id} is still live ${DETECTION_MS} ms after an overload`;
  await operator.expect("failure_detection", failure, isDetected, DETECTION_MS);
}

/** Takes a backup through a temporary node, and puts a copy on a new node that is not started. */
async function backUp<App>(
  operator: Operator<App>,
  overrides: Partial<NodeConfig>,
): Promise<{ restored: DeployedNode<App>; saved: VersionVector }> {
  const saved = operator.write();
  await operator.settle();
  const temporary = operator.create({ dir: DATA_DIRECTORY });
  await operator.startReady([temporary]);
  await operator.stop(temporary);
  temporary.storage.backUp();
  const restored = operator.create({ ...overrides, dir: DATA_DIRECTORY });
  restored.storage.restore(temporary.storage, temporary.index);
  return { restored, saved };
}

/** Gives a stopped node the current settings, and a seed that outlives the nodes it started with. */
function reconfigure<App>(
  { settings }: Operator<App>,
  node: DeployedNode<App>,
  bootstrapExpect?: number,
): void {
  node.config = { ...node.config, ...settings, peers: SERVICE_PEERS, bootstrapExpect };
}

function keysOfRotation<App>({ settings }: Operator<App>): [old: Uint8Array, next: Uint8Array] {
  const oldKey = settings.keys[0]!;
  return [oldKey, oldKey.map((byte) => byte + 1)];
}

/** Makes a control datagram look as if a release with another protocol version had sent it. */
function shiftVersion(datagram: Uint8Array, difference: number): Uint8Array {
  const control = difference === 0 ? undefined : decodeControl(datagram);
  if (control === undefined || control.kind < HELLO || control.kind > RESET) return datagram;
  const bytes = Uint8Array.from(control.bytes);
  bytes[VERSION_OFFSET] = control.version + difference;
  return new ByteWriter().raw(bytes).fixed(crc32(bytes)).finish();
}
