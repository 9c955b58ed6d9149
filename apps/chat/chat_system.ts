/**
 * Simulates a chat under faults. All nodes must converge to the same conversation. Until they do,
 * each node must report which events it is missing.
 *
 * @module
 */
import { Chat } from "./core/chat.ts";
import type { Command } from "./core/decide.ts";
import type { ChatEvent } from "./core/event.ts";
import { moderate } from "./core/moderate.ts";
import { Moderator } from "./core/moderation/moderator.ts";
import { readWords } from "./core/moderation/words.ts";
import { SharedLog } from "./core/shared_log.ts";
import { viewOf } from "./core/view.ts";
import { generationName } from "../../robots/crdt/generations.ts";
import { randomBelow } from "../../robots/engine/random.ts";
import { MeshMap } from "../../robots/mesh/collections.ts";
import {
  type ChatSimNode,
  gapsAreAccurate,
  inCausalOrder,
  noLostOrPhantomEvents,
  projectionsAgree,
  type SentEvent,
} from "./chat_invariants.ts";
import {
  startMeshInstance,
  BYTES,
} from "../../coordinator/simulator/world/system/mesh_instance.ts";
import type { System } from "../../coordinator/simulator/world/system/system.ts";

/** One moderator is shared by all simulated nodes. */
const MODERATOR = new Moderator(readWords("reject forbidden"));

const chatSystem: System<Uint8Array, Command, ChatSimNode> = {
  codec: BYTES,
  create(environment) {
    const { id, generation: number, nowMs, wallMs } = environment;
    const generation = startMeshInstance(environment, {
      attachment: () => chat?.probePayload,
      onAttachment: (from, bytes) => chat?.receiveProbePayload(from, bytes),
    });
    const log = new SharedLog(new MeshMap<ChatEvent>(generation.store, "chat"), () => true);
    const author = generationName({ id, generation: number });
    const clocks = { nowMs: () => generation.core.nowMs(), wallMs, monotonicMs: nowMs };
    // The probe callbacks above can run before `chat` is initialized.
    const chat: Chat | undefined = new Chat({ author, log, ...clocks });
    log.subscribe((event) => void chat.receive(event));
    const sent: SentEvent[] = [];
    const execute = (command: Command): string => {
      const moderated = moderate(command, MODERATOR);
      const decision = moderated.kind === "refused" ? moderated : chat.execute(moderated);
      if (decision.kind === "refused") return decision.reason;
      for (const event of decision.events) {
        const record = { event, isAcknowledged: false };
        sent.push(record);
        generation.flush(() => (record.isAcknowledged = true));
      }
      return decision.kind;
    };
    execute({ kind: "join", name: id });
    return {
      chat,
      sent,
      receive: (message) => generation.core.receive(message),
      operate: execute,
    };
  },
  operation(random) {
    const roll = random();
    const number = randomBelow(random, 1000);
    if (roll < 0.05) return { kind: "rename", name: `name ${number % 5}` };
    if (roll < 0.1) return { kind: "say", text: `turned \u202e ${number}` };
    if (roll < 0.15) return { kind: "say", text: `F0RB1DDEN ${number}` };
    return { kind: "say", text: `message ${number}` };
  },
  invariants: () => [
    gapsAreAccurate(),
    inCausalOrder(),
    noLostOrPhantomEvents(),
    projectionsAgree(),
  ],
  converged(nodes) {
    // Compare event counts first, because comparing full transcripts is slow.
    const counts = new Set(nodes.map(({ chat }) => chat.conversation.events.length));
    return counts.size === 1 && new Set(nodes.map(({ chat }) => transcriptOf(chat))).size === 1;
  },
};

export default chatSystem;

/** Serializes every event with its author's label. */
function transcriptOf({ conversation }: Chat): string {
  const { rows } = viewOf(conversation, { nowMs: Infinity, isAlive: () => true });
  return JSON.stringify(
    rows.flatMap((row) => (row.kind === "event" ? [row.label, row.event] : [])),
  );
}
