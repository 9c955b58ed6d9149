/** Regression tests for extreme fields from an authenticated peer. test/fuzz searches for more. */
import { expect, test } from "vitest";
import { encodeDelta, type Entry, type Expiry } from "../../mesh/dots/delta.ts";
import { nodeId } from "../../lib/ids.ts";
import { InvalidValueError } from "../../lib/errors.ts";
import type { Member } from "../../mesh/membership/member.ts";
import {
  decodeMembership,
  encodeMember,
  encodeMembership,
  PING,
} from "../../mesh/membership/membership_message.ts";
import { MEMBERSHIP, REPLICATION, withType } from "../../mesh/node/message.ts";
import { encodeProbePayload } from "../../mesh/membership/probe_payload.ts";
import { encodeFrame } from "../../mesh/replication/frame.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";
import { createMemoryNetwork, openWithTransport } from "./membership/membership_helpers.ts";

const FORGER: Member = {
  id: "forger",
  generation: 1,
  incarnation: 0,
  status: "alive",
  address: "",
};

/** Opens a mesh and returns functions that send it forged messages. */
async function openVictim(sim: MeshSimulation) {
  const network = createMemoryNetwork(sim);
  const mesh = await openWithTransport(sim, { id: "a", transport: network.transport("a") });
  const transport = network.transport(FORGER.id);
  let record: Member | undefined;
  await transport.start({
    message: (bytes) => void (record = decodeMembership(bytes.subarray(1))?.sender ?? record),
    malformed() {},
    lost() {},
  });
  const send = async (type: number, body: Uint8Array): Promise<void> => {
    await transport.send(nodeId("a"), withType(type, body));
    await sim.sleep(10);
  };
  /** Returns the record that the victim last sent about itself. */
  const ping = async (
    updates: Member[],
    payload: Uint8Array = new Uint8Array(),
    sender = FORGER,
  ): Promise<Member> => {
    await send(
      MEMBERSHIP,
      encodeMembership(
        { kind: PING, sender, seq: 1, target: "", payload },
        updates.map(encodeMember),
      ),
    );
    return record!;
  };
  const push = (
    key: string,
    value: string,
    writer = `w${sim.nowMs()}`,
    expiry?: Expiry,
  ): Promise<void> => {
    const entry: Entry = {
      era: 0,
      wallMs: 1,
      counter: 0,
      node: FORGER.id,
      writer,
      seq: 1,
      key,
      value,
      ...(expiry && { expiry }),
    };
    const pages = [
      ...encodeDelta([{ writer, requires: 0, seq: 1, removed: [], entries: [entry] }]),
    ];
    const origin = { from: transport.self, generation: 1, seq: 1 };
    const header = { kind: "push", root: FORGER.id } as const;
    return send(
      REPLICATION,
      encodeFrame({ ...origin, type: "lastPage", index: 0, header, page: pages.at(-1)!.bytes }),
    );
  };
  return { mesh, ping, push };
}

function nested(depth: number): string {
  return "[".repeat(depth) + "]".repeat(depth);
}

test("a suspicion with the highest incarnation is refuted with a new generation", () =>
  simulateMesh(async (sim) => {
    const { ping } = await openVictim(sim);
    const before = await ping([]);
    const after = await ping([
      { ...before, status: "suspect", incarnation: Number.MAX_SAFE_INTEGER },
    ]);
    expect(after.generation).toBeGreaterThan(before.generation);
  }));

test("members with an invalid ID or an oversized address are not admitted", () =>
  simulateMesh(async (sim) => {
    const { mesh, ping } = await openVictim(sim);
    await ping([{ ...FORGER, id: "a b" }]);
    await ping([{ ...FORGER, id: "b", address: "x".repeat(10_000) }]);
    expect(mesh.peers).toEqual([]);
  }));

test.each([
  { nowMs: Number.MAX_SAFE_INTEGER, epoch: 9, originMs: 0, skewMs: 0, hasJumped: false },
  { nowMs: 0, epoch: 0, originMs: 0, skewMs: -1e15, hasJumped: false },
])("a majority cannot move the clock out of range with %o", (time) =>
  simulateMesh(async (sim) => {
    const { mesh, ping } = await openVictim(sim);
    const beforeMs = mesh.nowMs();
    for (const id of ["b", "c"])
      await ping([], encodeProbePayload({ time, digest: 0, liveHash: 0 }), { ...FORGER, id });
    expect(mesh.nowMs()).toBeGreaterThanOrEqual(0);
    expect(mesh.nowMs()).toBeLessThan(beforeMs + 1000);
  }),
);

test("collections skip values that are malformed, infinite or nested too deeply", () =>
  simulateMesh(async (sim) => {
    const { mesh, push } = await openVictim(sim);
    for (const value of ["{", "1e999", nested(10_000), "1"]) {
      for (const key of ["m\0k", "xmax\0k", `llog\0${value.slice(0, 2)}`, `sset\0${value}`])
        await push(key, value);
    }
    await push("xmax\0k", "9".repeat(30));
    expect(mesh.map("").siblings("k")).toMatchObject([{ value: 1 }]);
    expect(mesh.map("max", { merge: "max" }).get("k")).toBe(1);
    expect([...mesh.log("log").entries()]).toMatchObject([{ value: 1 }]);
    expect([...mesh.valueSet("set").values()]).toEqual([1]);
  }));

test("extreme deadlines and retention times are tolerated in every collection", () =>
  simulateMesh(async (sim) => {
    const { mesh, push } = await openVictim(sim);
    const map = mesh.map("");
    const log = mesh.log("log");
    const set = mesh.valueSet("set");
    for (const deadlineMs of [0, Number.MAX_SAFE_INTEGER]) {
      for (const retentionMs of [0, Number.MAX_SAFE_INTEGER]) {
        for (const prefix of ["m\0", "llog\0", "sset\0"])
          await push(prefix + Math.round(sim.nowMs()), "1", undefined, { deadlineMs, retentionMs });
      }
    }
    await sim.sleep(2000);
    expect([map.size, [...log.entries()].length, [...set.values()].length]).toEqual([1, 1, 1]);
    expect(mesh.status().storage.entries).toBe(6);
  }));

test("an entry that is too large to send on is rejected", () =>
  simulateMesh(async (sim) => {
    const { mesh, push } = await openVictim(sim);
    await push("m\0k", JSON.stringify("x".repeat(130_000)));
    await push("m\0k", "1", "w".repeat(40_000));
    expect(mesh.status().storage.entries).toBe(0);
  }));

test("set() rejects a value that readers would skip as nested too deeply", () =>
  simulateMesh(async (sim) => {
    const mesh = await sim.open("a");
    mesh.set("k", JSON.parse(nested(256)) as object);
    expect(() => mesh.set("k", JSON.parse(nested(257)) as object)).toThrow(InvalidValueError);
    expect(JSON.stringify(mesh.get("k"))).toBe(nested(256));
  }));

test("malformed renewals change no value, cause no write and are evicted", () =>
  simulateMesh(async (sim) => {
    const { mesh, push } = await openVictim(sim);
    await push("m\0k", "1", "w", { deadlineMs: 2 ** 50, retentionMs: 60_000 });
    // The node writes its roster entry first.
    await sim.sleep(2000);
    const dots = ["", "\0", "x\0w", "0\0nobody", "2\0w", `${"0".repeat(9000)}1\0w`];
    for (const dot of dots)
      await push(`r\0${dot}`, "", undefined, { deadlineMs: 0, retentionMs: 0 });
    const { generations } = mesh.status().storage;
    await sim.sleep(5000);
    expect(mesh.get("k")).toBe(1);
    expect(mesh.status().storage).toMatchObject({ entries: 1, generations });
  }));
