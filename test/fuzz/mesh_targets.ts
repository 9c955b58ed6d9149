/**
 * Fuzzing targets for the messages that authenticated members and observers exchange.
 *
 * @module
 */
import { expect } from "vitest";
import type { Entry } from "../../mesh/dots/delta.ts";
import { ByteReader } from "../../lib/bytes.ts";
import { stringifyJson } from "../../lib/json.ts";
import { APPLICATION, withType } from "../../mesh/node/message.ts";
import {
  decodeMessageFrame,
  encodeMessage,
  encodeMessageFrame,
} from "../../mesh/messaging/frame.ts";
import { MeshObserver } from "../../mesh/node/mesh_observer.ts";
import { Mesh } from "../../mesh/mod.ts";
import { collectionOf } from "../../mesh/base/values.ts";
import { openUdpTransport } from "../../mesh/transport/udp/udp_transport.ts";
import type { MeshSimulation } from "../support/simulated_mesh.ts";
import type { Episode, Target } from "./episode.ts";
import { traceFields } from "./fields.ts";
import type { Mutator } from "./mutator.ts";
import { Wiretap } from "./wiretap.ts";

/** Short enough that forged members fail and are reaped within an episode. */
const TIMEOUTS = { peerTimeoutMs: 500, reapTimeoutMs: 2000 };

/** Returns a target that mutates the messages of the given kinds on their way to a member. */
export function messages(kinds: RegExp): Target {
  return async (sim, mutator) => {
    const { tap, ...episode } = await startMesh(sim);
    return { ...episode, attack: () => tap.inject(mutator.message(tap.sample(mutator, kinds))) };
  };
}

export const collections: Target = async (sim, mutator) => {
  const { tap, ...episode } = await startMesh(sim);
  return { ...episode, attack: () => tap.write(mutateEntry(mutator.pick(tap.entries), mutator)) };
};

/** Mutates frames of application messages. Each comes from a new stream, so it is no duplicate. */
export const applicationMessages: Target = async (sim, mutator) => {
  const { tap, ...episode } = await startMesh(sim);
  const valid = decodeMessageFrame(tap.sample(mutator, /application/).bytes.subarray(1))!;
  let count = 0;
  const attack = (): void => {
    const sender = { ...valid.sender, id: `forger${count++ >> 5}` };
    const start = count * 100_000;
    const content = encodeMessage(
      "topic",
      mutator.chance(0.8) ? mutator.json("[1]") : valid.content,
    );
    const frame = encodeMessageFrame({ ...valid, sender, start, offset: start, content });
    const sample = traceFields(frame, (bytes) => {
      const reader = new ByteReader(decodeMessageFrame(bytes)?.content ?? bytes);
      return [reader.text(), reader.number(), reader.bytes()];
    });
    tap.inject(withType(APPLICATION, mutator.chance(0.2) ? frame : mutator.message(sample)));
  };
  return { ...episode, attack };
};

export const reports: Target = async (sim, mutator) => {
  const { observerTap: tap, ...episode } = await startMesh(sim);
  return { ...episode, attack: () => tap.inject(mutator.message(tap.sample(mutator, /report/))) };
};

/** Mutates the key, value, author or timestamp of an entry, but keeps it in its collection. */
export function mutateEntry(entry: Entry, mutator: Mutator): Entry {
  const prefix = collectionOf(entry.key);
  const key = entry.key.slice(prefix.length);
  const json = typeof entry.value === "string" ? entry.value : "";
  return {
    ...entry,
    wallMs: entry.wallMs + 60_000,
    ...(mutator.chance(0.7) && {
      value: mutator.chance(0.05) ? Uint8Array.of(1) : mutator.json(json),
    }),
    ...(mutator.chance(0.3) && {
      key: prefix + mutator[mutator.pick(["text", "json"] as const)](key),
    }),
    ...(mutator.chance(0.2) && { node: mutator.text(entry.node) }),
    ...(mutator.chance(0.1) && {
      [mutator.pick(["era", "wallMs", "counter"])]: mutator.integer(0),
    }),
  };
}

/** Opens the node `victim`, which persists its state and joins the node `peer`. */
export async function openVictim(sim: MeshSimulation, tap: Wiretap): Promise<Mesh> {
  const options = await tappedOptions(sim, "victim", tap);
  const victim = await Mesh.open({ ...options, ...TIMEOUTS, dir: "/data" });
  await victim.joined();
  return victim;
}

async function tappedOptions(sim: MeshSimulation, id: string, tap: Wiretap) {
  const host = sim.host(id);
  const { platform } = host.spawn();
  const transport = await openUdpTransport({
    self: id,
    host: host.ip,
    port: 7946,
    insecure: true,
    platform,
  });
  tap.attach(transport);
  return { id, platform, transport, peers: [sim.address("peer")] };
}

/** Starts a mesh whose history includes a paged download and upload, a confirmation and a failure. */
async function startMesh(
  sim: MeshSimulation,
): Promise<Omit<Episode, "attack"> & Record<"tap" | "observerTap", Wiretap>> {
  const tap = new Wiretap();
  const observerTap = new Wiretap();
  const peer = await sim.open("peer", TIMEOUTS);
  peer.set("large", new Uint8Array(33_000));
  const victim = await openVictim(sim, tap);
  const usePeer = useCollections(peer);
  const useVictim = useCollections(victim);
  const options = await tappedOptions(sim, "observer", observerTap);
  const observer = await MeshObserver.open({
    ...options,
    event: (event) => void JSON.stringify(event),
  });
  await (await sim.open("ghost", { seeds: ["victim"] })).joined();
  sim.kill("ghost");
  peer.delete("large");
  usePeer();
  await peer.flush();
  // A node that is still a newcomer would leave after a forged name conflict.
  await sim.sleep(6000);
  return {
    tap,
    observerTap,
    use() {
      usePeer();
      useVictim();
      JSON.stringify(observer.members);
    },
    async finish() {
      victim.set("last", 1);
      await victim.close();
      const restarted = await sim.open("victim", { dir: "/data" });
      expect(restarted.get("last")).toBe(1);
      useCollections(restarted)();
    },
  };
}

/** Subscribes to every kind of collection, and returns a function that reads and writes them all. */
function useCollections(mesh: Mesh): () => void {
  const merged = [
    mesh.map("max", { merge: "max" }),
    mesh.map("sum", { merge: "sum" }),
    mesh.map<number>("custom", { merge: (a, b) => (print(a) > print(b) ? a : b) }),
  ];
  const map = mesh.map("");
  const counter = mesh.counter("c");
  const set = mesh.valueSet("s");
  const log = mesh.log("l");
  for (const each of [...merged, map, counter, set]) each.onChange(print);
  log.onAppend(({ value }) => print(value));
  mesh.subscribe("topic", ({ value }) => print(value));
  mesh.on("error", () => {});
  return () => {
    print([
      mesh.status(),
      mesh.peers,
      mesh.metrics(),
      counter.value,
      new Date(mesh.nowMs()).toISOString(),
    ]);
    for (const each of [...merged, map]) print([...each.entries()]);
    for (const { value } of [...map.siblings("key"), ...log.entries()]) print(value);
    for (const value of set.values()) set.delete(value);
    for (const each of merged) each.add("key", 1);
    map.set("key", { name: "x", list: [1, 2] });
    map.set("presence", true, { ephemeral: true });
    counter.add();
    set.add({ id: 1 });
    log.append(["event", 1]);
    mesh.publish("topic", 1);
  };
}

/** Serializes a value as an application would. Throws if it is `undefined` or nested too deeply. */
function print(value: unknown): string {
  return stringifyJson(value).trim();
}
