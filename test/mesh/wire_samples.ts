/**
 * One encoded sample of every kind of message that mesh nodes exchange. To record the samples of a
 * new protocol version, run `node test/mesh/wire_samples.ts`.
 *
 * @module
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { ByteWriter } from "../../lib/bytes.ts";
import { checksumOf } from "../../lib/checksum.ts";
import { nodeId } from "../../lib/ids.ts";
import type { Platform } from "../../lib/platform/platform.ts";
import { CausalContext } from "../../mesh/dots/causal_context.ts";
import { DeltaDecoder, encodeDelta, type Entry } from "../../mesh/dots/delta.ts";
import { type Member, MEMBER_STATUSES } from "../../mesh/membership/member.ts";
import { MemberTable } from "../../mesh/membership/member_table.ts";
import * as membership from "../../mesh/membership/membership_message.ts";
import { encodeProbePayload } from "../../mesh/membership/probe_payload.ts";
import * as messages from "../../mesh/node/message.ts";
import { encodeMessage, encodeMessageFrame } from "../../mesh/messaging/frame.ts";
import { Mesh, type MeshTransport } from "../../mesh/mod.ts";
import { MeshObserver } from "../../mesh/node/mesh_observer.ts";
import { encodeReport } from "../../mesh/monitoring/report.ts";
import { decodeFrame, encodeFrame, type Frame, type Header } from "../../mesh/replication/frame.ts";
import * as control from "../../mesh/transport/datagrams/control.ts";
import { PathMtu } from "../../mesh/transport/datagrams/path_mtu.ts";
import { ReplayWindow } from "../../mesh/transport/datagrams/replay_window.ts";
import { ClusterKey } from "../../mesh/transport/datagrams/seal.ts";
import * as segment from "../../mesh/transport/datagrams/segment.ts";
import { sliceBody } from "../../mesh/transport/datagrams/slices.ts";
import { pack } from "../../mesh/transport/http/body.ts";
import { gossipHeaders } from "../../mesh/transport/http/signature.ts";
import { openUdpTransport } from "../../mesh/transport/udp/udp_transport.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";

/** Samples by name. Bytes are written in hexadecimal. */
type Samples = Record<string, unknown>;

export const FIXTURE_PATH = join(
  import.meta.dirname,
  `golden/wire_v${control.PROTOCOL_VERSION}.json`,
);

const CODES = { ...messages, ...membership, ...control, ...segment };
const BODY = Uint8Array.of(1, 2, 3);
const KEY = new Uint8Array(32).fill(7);
const ORIGIN = { from: nodeId("a"), generation: 300, seq: 301 };
const STATUS = { hasData: true, liveHash: 302 };

/** A header of each kind. The type makes a new kind a compile error until it is added here. */
const HEADERS: { readonly [K in Header["kind"]]: Header & { readonly kind: K } } = {
  push: { kind: "push", root: "b" },
  pull: { kind: "pull", requestId: 303 },
  pullReply: { kind: "pullReply", requestId: 303, status: { ...STATUS, phase: "joined" } },
  confirm: { kind: "confirm", requestId: 303 },
  confirmReply: { kind: "confirmReply", requestId: 303 },
  checkpoint: { kind: "checkpoint", offset: 304 },
  checkpointReply: { kind: "checkpointReply", offset: 304 },
  wait: { kind: "wait", requestId: 303 },
  waitReply: { kind: "waitReply", requestId: 303 },
  barrier: { kind: "barrier", requestId: 303 },
  barrierReply: { kind: "barrierReply", requestId: 303 },
  heads: { kind: "heads" },
  headsReply: { kind: "headsReply" },
  rollCall: { kind: "rollCall", requestId: 303, caller: "a", callee: "b", digest: 305 },
  rollCallReply: { kind: "rollCallReply", requestId: 303, caller: "a", callee: "b", digest: 305 },
  exchange: { kind: "exchange", requestId: 303, liveHash: 304 },
  exchangeReply: { kind: "exchangeReply", requestId: 303 },
  digest: { kind: "digest", digest: 305 },
  digestReply: { kind: "digestReply", digest: 305 },
};

const MEMBER: Required<Member> = {
  id: "b",
  generation: 306,
  incarnation: 307,
  status: "alive",
  address: "10.0.0.2:7946",
  dataTag: 308,
  accuser: "c",
  isLeaving: false,
  isRefused: false,
  isBlocked: false,
};

const ENTRY: Required<Entry> = {
  writer: "w",
  seq: 5,
  era: 1,
  wallMs: 309,
  counter: 2,
  node: "a",
  key: "key",
  value: "é",
  expiry: { deadlineMs: 310, retentionMs: 311 },
};

export async function encodeSamples(): Promise<Samples> {
  return {
    ...Object.fromEntries(Object.entries(CODES).filter(([, value]) => typeof value === "number")),
    ...replicationSamples(),
    ...membershipSamples(),
    ...applicationSamples(),
    ...transportSamples(),
    ...linkSamples(),
    ...hashSamples(),
    ...acceptedCodes(),
    ...(await simulateMesh(observerSamples)),
    ...(await simulateMesh(sessionSamples)),
    ...(await simulateMesh(collectionSamples)),
  };
}

function replicationSamples(): Samples {
  const frame = (type: Frame["type"], header: Header): string =>
    hex(encodeFrame({ ...ORIGIN, type, index: 1, header, page: BODY }));
  const { expiry: _, ...permanent } = ENTRY;
  const overdue = { ...ENTRY, seq: 7, expiry: { deadlineMs: 310, retentionMs: -311 } };
  const entries = [ENTRY, { ...permanent, seq: 6, value: BODY }, overdue];
  const [page] = encodeDelta([{ writer: "w", requires: 4, seq: 7, removed: [[1, 3]], entries }]);
  return {
    ...samplesOf("frame", ["page", "lastPage", "offer", "fetch"], (type) =>
      frame(type, HEADERS.heads),
    ),
    ...samplesOf("header", Object.keys(HEADERS) as Header["kind"][], (kind) =>
      frame("lastPage", HEADERS[kind]),
    ),
    ...samplesOf("phase", ["discovering", "syncing"], (phase) =>
      frame("lastPage", { ...HEADERS.pullReply, status: { ...STATUS, phase } }),
    ),
    delta: hex(page!.bytes),
  };
}

function membershipSamples(): Samples {
  const time = { nowMs: 1000, epoch: 3, originMs: 600, skewMs: -70, hasJumped: true };
  const head = { sender: MEMBER, seq: 312, target: "c", payload: BODY };
  const updates = [membership.encodeMember(MEMBER)];
  const kinds = [
    "PING",
    "ACK",
    "PING_REQ",
    "NACK",
    "RUMORS",
    "SYNC",
    "SYNC_REPLY",
    "CHECK",
    "CHECK_REPLY",
  ] as const;
  const metrics = {
    members: { alive: 1, suspect: 2, dead: 3, left: 4 },
    keys: 5,
    tombstones: 6,
    lagSumMs: 7,
    lagCount: 8,
    peerBacklogBytes: 9,
    diskErrors: 10,
    sentBytes: 11,
    receivedBytes: 12,
    retransmissions: 13,
    rejectedDatagrams: 14,
    diskBacklogBytes: 15,
    sendErrors: 16,
    ignoredMembers: 17,
    droppedMessages: 18,
    lostMessages: 19,
  };
  const event = { kind: "merged" as const, robot: "a", atMs: 900, count: 2, keys: ["key"] };
  const sample = { id: "a", digest: 313, versions: new Map([["w", 314]]), metrics };
  return {
    ...samplesOf("membership", kinds, (name) =>
      hex(membership.encodeMembership({ ...head, kind: CODES[name] }, updates)),
    ),
    ...samplesOf("member", MEMBER_STATUSES, (status) =>
      hex(membership.encodeMember({ ...MEMBER, status })),
    ),
    ...samplesOf("member", ["isLeaving", "isRefused", "isBlocked"], (flag) =>
      hex(membership.encodeMember({ ...MEMBER, [flag]: true })),
    ),
    "probe payload": hex(
      encodeProbePayload({ time, digest: 315, liveHash: 316, attachment: BODY }),
    ),
    report: hex(encodeReport({ nowMs: 1000, members: [MEMBER], events: [event], sample })),
  };
}

function applicationSamples(): Samples {
  const head = {
    flags: 7,
    sender: MEMBER,
    toGeneration: 319,
    toIncarnation: 323,
    start: 320,
    offset: 321,
    index: 322,
  };
  return {
    "application frame": hex(encodeMessageFrame({ ...head, content: BODY })),
    "application JSON": hex(encodeMessage("topic", '"é"')),
    "application bytes": hex(encodeMessage("topic", BODY)),
  };
}

function transportSamples(): Samples {
  const key = new ClusterKey(KEY);
  return {
    ...samplesOf("control", ["REJECT", "RESET"], (name) =>
      hex(control.encodeControl(CODES[name], 317, BODY)),
    ),
    "control RETRY": hex(control.encodeControl(control.RETRY, 317, BODY, key)),
    "reject reasons": control.REJECT_REASONS,
    ...samplesOf("segment", ["PACKED", "PART", "ZSTD"], (name) => {
      const writer = new ByteWriter();
      segment.writeSegment(writer, { kind: CODES[name], index: 1, count: 2, content: BODY }, 9, 4);
      return hex(writer.finish());
    }),
    slice: hex(sliceBody(new Uint8Array(475))[1]!),
    "HTTP body": hex(pack([BODY, BODY])),
    "HTTP headers": gossipHeaders([key], "http://a/gossip", BODY),
  };
}

function linkSamples(): Samples {
  const window = new ReplayWindow();
  for (const seq of [1, 2, 9]) window.add(seq);
  const bodies: Uint8Array[] = [];
  const path = new PathMtu((body) => void bodies.push(body));
  path.send(new Uint8Array(segment.CONTENT_BYTES_MAX), true, 0);
  for (const probe of bodies.slice(1)) path.receive(probe);
  return {
    "ack bitmap": hex(window.bits()),
    "MTU probes and acks": bodies.slice(1).map((body) => hex(body.subarray(0, 4))),
  };
}

/** Nodes compare these hashes, so they would never agree if they computed them differently. */
function hashSamples(): Samples {
  const context = new CausalContext();
  for (const writer of ["v", "w"]) context.advance(writer, 318);
  const table = new MemberTable(MEMBER, () => 0);
  table.set({ ...MEMBER, id: "c" });
  return { digest: context.digest, liveHash: table.liveHash };
}

/** Captures the subscription request of an observer. */
async function observerSamples(sim: MeshSimulation): Promise<Samples> {
  const requests: string[] = [];
  const transport: MeshTransport = {
    self: nodeId("a"),
    async start() {},
    send: async (_, bytes) => void requests.push(hex(bytes)),
    async close() {},
  };
  await MeshObserver.open({ transport, peers: ["b"], platform: withFixedInputs(sim, "a", 1) });
  await sim.until(() => requests.length > 0);
  return { "observe request": requests[0] };
}

/**
 * Lists the codes that the decoders accept. A new kind of item or header leaves all other samples
 * unchanged, but older nodes cannot read it.
 */
function acceptedCodes(): Samples {
  const sender = [1, 97, 0, 0, 0, 0, 0, 0];
  return {
    "accepted delta items": accepted((item) =>
      new DeltaDecoder().add(Uint8Array.of(1, 119, 0, 1, ...item, 0)),
    ),
    "accepted frame types": accepted(
      ([type]) => decodeFrame(withChecksum([type!, ...sender, 1, 0, 0])) !== undefined,
    ),
    "accepted headers": accepted(
      (item) => decodeFrame(withChecksum([1, ...sender, ...item, 0])) !== undefined,
    ),
  };
}

/** Tries each code with each plausible number of fields. A 1 is valid in almost every field. */
function accepted(isValid: (item: readonly number[]) => boolean): number[] {
  const tails = Array.from({ length: 16 }, (_, count) => Array<number>(count).fill(1));
  return Array.from({ length: 64 }, (_, code) => code).filter((code) =>
    tails.some((tail) => isValid([code, ...tail])),
  );
}

function withChecksum(bytes: readonly number[]): Uint8Array {
  const writer = new ByteWriter().raw(Uint8Array.from(bytes));
  return writer.fixed(checksumOf(writer.view(0), writer.length)).finish();
}

/** Captures a handshake, a message, its ack and an unreliable message, with and without a key. */
async function sessionSamples(sim: MeshSimulation): Promise<Samples> {
  const samples: Samples = {};
  for (const keys of [[], [KEY]]) {
    const datagrams: string[] = [];
    const stop = sim.drop(({ bytes }) => {
      datagrams.push(hex(bytes));
      return false;
    });
    const open = async (name: string, byte: number) => {
      const transport = await openUdpTransport({
        self: nodeId(name),
        generation: `${name}.1`,
        host: sim.host(name).ip,
        port: 7946,
        keys,
        insecure: true,
        platform: withFixedInputs(sim, name, byte),
      });
      await transport.start({ message() {}, malformed() {}, lost() {} });
      return transport;
    };
    const a = await open("a", 1);
    const b = await open("b", 2);
    a.setAddress(b.self, b.address);
    await a.send(b.self, BODY);
    await sim.sleep(1000);
    await a.send(b.self, BODY, { unreliable: true });
    await sim.sleep(1000);
    samples[keys.length > 0 ? "encrypted session" : "plain session"] = datagrams;
    stop();
    await Promise.all([a.close(), b.close()]);
  }
  return samples;
}

/** Captures the keys and values that each type of collection replicates. */
async function collectionSamples(sim: MeshSimulation): Promise<Samples> {
  const decoder = new DeltaDecoder();
  const hello = { kind: membership.SYNC, sender: MEMBER, seq: 0, target: "", payload: BODY };
  const transport: MeshTransport = {
    self: nodeId("a"),
    start: async (handlers) =>
      handlers.message(
        messages.withType(messages.MEMBERSHIP, membership.encodeMembership(hello, [])),
        "b",
      ),
    async send(_, bytes) {
      const frame = bytes[0] === messages.REPLICATION ? decodeFrame(bytes.subarray(1)) : undefined;
      if (frame?.header.kind === "push") decoder.add(frame.page);
    },
    async close() {},
  };
  const mesh = await Mesh.open({ transport, platform: withFixedInputs(sim, "a", 1) });
  mesh.set("json", { list: [1.5, null, true, "é"], big: 2n ** 64n });
  mesh.set("bytes", BODY);
  mesh.set("expiring", 1, { ttlMs: 1000 });
  mesh.set("ephemeral", 1, { ephemeral: true });
  mesh.map("max", { merge: "max" }).add("key", 2);
  mesh.map("sum", { merge: "sum" }).add("key", 3);
  mesh.map("sum", { merge: "sum" }).add("expiring", 3, { ttlMs: 1000 });
  mesh.map<number>("custom", { merge: (x, y) => x | y }).add("key", 4);
  mesh.counter("counter").add(5);
  mesh.valueSet("set").add({ b: 6, a: 7 });
  mesh.log("log").append(8);
  await sim.sleep(10);
  const entries = decoder.delta.flatMap((section) => section.entries);
  return Object.fromEntries(
    entries.map(({ key, value }) => [
      `entry ${key}`,
      typeof value === "string" ? value : hex(value),
    ]),
  );
}

/** Returns a platform whose random numbers and wall clock do not depend on earlier calls. */
function withFixedInputs(sim: MeshSimulation, name: string, byte: number): Platform {
  return {
    ...sim.host(name).spawn().platform,
    random: () => byte / 256,
    randomBytes: (length) => new Uint8Array(length).fill(byte),
    wallMs: () => 1_000_000,
  };
}

function samplesOf<const N extends string>(
  prefix: string,
  names: readonly N[],
  encode: (name: N) => string,
): Samples {
  return Object.fromEntries(names.map((name) => [`${prefix} ${name}`, encode(name)]));
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}

// The flag refuses to replace the fixtures of an existing version.
if (import.meta.main)
  writeFileSync(FIXTURE_PATH, `${JSON.stringify(await encodeSamples(), null, 2)}\n`, {
    flag: "wx",
  });
