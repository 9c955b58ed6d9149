/**
 * Fuzzing targets for the payloads of the scores and chat applications.
 *
 * @module
 */
import { expect } from "vitest";
import { ChatNode } from "../../apps/chat/chat_node.ts";
import type { ChatEvent } from "../../apps/chat/core/event.ts";
import { encodeEntry, EventSet } from "../../apps/chat/core/event_set.ts";
import { Identity } from "../../apps/chat/core/identity.ts";
import { Moderator } from "../../apps/chat/core/moderation/moderator.ts";
import { readWords } from "../../apps/chat/core/moderation/words.ts";
import { ChatChannel } from "../../apps/chat/replication/channel.ts";
import { Sha256RangeSession } from "../../apps/chat/replication/sha256_range_session.ts";
import { screenOf } from "../../apps/chat/screen.ts";
import { overUdp } from "../../apps/chat/transports.ts";
import { warnOnConfigMismatch } from "../../apps/scores/config_mismatch.ts";
import { SCORE_RULES } from "../../apps/scores/core/shared_scores.ts";
import { ScoresService } from "../../apps/scores/service.ts";
import { readEntries } from "../../crdt/reconcile/entry_transfer.ts";
import { Reconcilable } from "../../crdt/reconcile/reconcilable.ts";
import { ByteReader } from "../../lib/bytes.ts";
import { ASCII } from "../../ui/terminal/glyphs.ts";
import { generationName } from "../../lib/generation_name.ts";
import type { Mesh } from "../../mesh/mod.ts";
import type { MeshSimulation } from "../support/simulated_mesh.ts";
import type { Target } from "./episode.ts";
import { type Sample, traceFields } from "./fields.ts";
import { mutateEntry, openVictim } from "./mesh_targets.ts";
import { Wiretap } from "./wiretap.ts";

const SCORES_WRITES = [
  ["PUT", "/players/ann", '{"score":7,"metadata":{"team":["red"]}}'],
  ["POST", "/gossip", '{"bob":{"score":5,"timestamp":1700000000000000001}}'],
] as const;

const SCORES_READS = ["/leaderboard", "/state", "/conflicts", "/health", "/players/ann"];

export const scoresEntries: Target = async (sim, mutator) => {
  const tap = new Wiretap();
  const peer = await sim.open("peer");
  for (const service of startScores(peer)) await useScores(service);
  peer
    .map("conflicts")
    .set("ann", { id: "ann", score: 7, by: "victim", lostScore: 1, lostBy: "peer", lostAtMs: 1 });
  const services = startScores(await openVictim(sim, tap));
  sim.kill("peer");
  return {
    attack: () => tap.write(mutateEntry(mutator.pick(tap.entries), mutator)),
    use: () => useScores(mutator.pick(services)),
  };
};

export const scoresRequests: Target = async (sim, mutator) => {
  const services = startScores(await sim.open("victim"));
  return {
    attack() {
      const [method, path, body] = mutator.pick(SCORES_WRITES);
      return request(mutator.pick(services), method, path, mutator.json(body));
    },
    use: () => useScores(mutator.pick(services)),
  };
};

export const chatFrames: Target = async (sim, mutator) => {
  const { tap, use, peer, victim, frames } = await startChat(sim);
  return {
    use,
    attack() {
      if (mutator.chance(0.1)) return tap.inject(mutator.message(tap.sample(mutator, /probe/)));
      const { topic, sample } = mutator.pick(frames);
      const value = mutator.chance(0.02) ? "not bytes" : mutator.message(sample);
      peer.mesh.send(victim.mesh.id, topic, value);
    },
  };
};

/** Sends correctly signed events with extreme fields. */
export const chatEvents: Target = async (sim, mutator) => {
  const { use, peer, victim } = await startChat(sim);
  const channel = new ChatChannel(peer.mesh);
  const identity = Identity.create(sim.host("attacker").spawn().platform.randomBytes);
  const events = [...peer.chat.conversation.events];
  const attack = (): void => {
    const author = generationName({ id: identity.id, generation: mutator.pick([1, 2, 3]) });
    const event: ChatEvent = { ...mutator.pick(events), author };
    const changes = mutator.pick([
      { author: mutator.text(author) },
      { seq: mutator.integer(event.seq) },
      { orderMs: mutator.integer(event.orderMs) },
      { wallMs: mutator.integer(event.wallMs) },
      {
        seen: {
          [mutator.pick([author, peer.chat.author, mutator.text(author)])]: mutator.integer(1),
        },
      },
      { ["text" in event ? "text" : "name"]: mutator.text("peer") },
    ]);
    const parts = [encodeEntry(identity.sign(Object.assign(event, changes)))];
    channel.send(victim.mesh.id, "push", parts);
  };
  return { use, attack };
};

/** Starts one service for each merge rule. */
function startScores(mesh: Mesh): ScoresService[] {
  warnOnConfigMismatch(mesh, "last", () => {});
  return SCORE_RULES.map((merge) => new ScoresService(mesh, "localhost:1", { peers: [], merge }));
}

async function useScores(service: ScoresService): Promise<void> {
  for (const path of SCORES_READS) await request(service, "GET", path);
  for (const [method, path, body] of SCORES_WRITES) await request(service, method, path, body);
}

/** Sends a request and checks that the response is JSON and not an internal error. */
async function request(
  service: ScoresService,
  method: string,
  path: string,
  body: string | null = null,
): Promise<void> {
  const response = await service.fetch(new Request(`http://localhost${path}`, { method, body }), {
    incoming: { headers: {} },
  });
  expect(response.status, path).not.toBe(500);
  await response.json();
}

async function startChat(sim: MeshSimulation) {
  const tap = new Wiretap();
  const peer = await joinChat(sim, "peer");
  const frames = captureFrames(peer.mesh);
  const victim = await joinChat(sim, "victim", tap);
  const use = async (): Promise<void> => {
    screenOf(victim.view({ last: 24 }), {
      columns: 80,
      lines: 24,
      glyphs: ASCII,
      self: victim.mesh.id,
      notes: [],
      mode: [],
    });
    for (const node of [victim, peer])
      expect(await node.execute({ kind: "say", text: "hello" })).toMatchObject({
        kind: "accepted",
      });
  };
  await use();
  await sim.sleep(6000);
  return { tap, use, peer, victim, frames };
}

/** Records the chat frames that a node receives, with the fields of their events and ranges. */
function captureFrames(mesh: Mesh): { topic: string; sample: Sample }[] {
  const frames: { topic: string; sample: Sample }[] = [];
  const events = new EventSet(() => {});
  const limits = { messageBytesMax: 32 * 1024, burstMessagesMax: 1 };
  const session = new Sha256RangeSession(new Reconcilable(events), limits);
  for (const topic of ["push", "ack", "open", "equal", "sync"]) {
    const unsubscribe = mesh.subscribe<Uint8Array>(topic, ({ value }) => {
      const sample = traceFields(value, (bytes) => {
        for (const part of readEntries(new ByteReader(bytes)))
          if (topic === "push") events.join(part);
          else session.receive(part, 0);
      });
      frames.push({ topic, sample });
      unsubscribe();
    });
  }
  return frames;
}

async function joinChat(sim: MeshSimulation, name: string, tap?: Wiretap): Promise<ChatNode> {
  const host = sim.host(name);
  const { platform } = host.spawn();
  const open = overUdp(
    { host: host.ip, port: 7946 },
    [sim.address("peer")],
    [new Uint8Array(32).fill(7)],
    platform,
  );
  const node = await ChatNode.open({
    platform,
    async open(id, generation) {
      const opened = await open(id, generation);
      tap?.attach(opened.transport);
      return opened;
    },
    moderator: () => new Moderator(readWords("reject forbidden")),
    // The workers catch exceptions and report them as notices.
    onNotice: (line) => expect.unreachable(line),
    onChange: () => {},
  });
  await node.execute({ kind: "join", name });
  return node;
}
