/**
 * A chat in the simulated world: everybody talks while everything goes wrong. In the end all have the same
 * conversation, and until then each knows what it lacks.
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
import { generationName } from "../../robots/crdt/lives.ts";
import { randomBelow } from "../../robots/engine/random.ts";
import { MeshMap } from "../../robots/mesh/collections.ts";
import {
  type ChatSimNode,
  gapsAreTrue,
  inCausalOrder,
  nothingUnsaid,
  projectionsAgree,
  type Said,
} from "./chat_invariants.ts";
import { beginMeshGeneration, BYTES } from "../../coordinator/simulator/world/system/mesh_life.ts";
import type { System } from "../../coordinator/simulator/world/system/system.ts";

/** All have the same. */
const MODERATOR = new Moderator(readWords("reject forbidden"));

export const chatSystem: System<Uint8Array, Command, ChatSimNode> = {
  codec: BYTES,
  create(environment) {
    const { id, generation: number, nowMs, wallMs } = environment;
    const generation = beginMeshGeneration(environment, {
      attachment: () => chat?.attachment,
      attached: (from, bytes) => chat?.attached(from, bytes),
    });
    const log = new SharedLog(new MeshMap<ChatEvent>(generation.store, "chat"), () => true);
    const author = generationName({ id, generation: number });
    const clocks = { nowMs: () => generation.core.nowMs(), wallMs, steadyMs: nowMs };
    // Messages may come while it is made.
    const chat: Chat | undefined = new Chat({ author, log, ...clocks });
    log.follow((event) => void chat.receive(event));
    const said: Said[] = [];
    const perform = (command: Command): string => {
      const moderated = moderate(command, MODERATOR);
      const decision = moderated.kind === "refused" ? moderated : chat.perform(moderated);
      if (decision.kind === "refused") return decision.reason;
      for (const event of decision.events) {
        const one = { event, isAcknowledged: false };
        said.push(one);
        generation.flush(() => (one.isAcknowledged = true));
      }
      return decision.kind;
    };
    perform({ kind: "join", name: id });
    return {
      chat,
      said,
      receive: (message) => generation.core.receive(message),
      operate: perform,
    };
  },
  operation(random) {
    const chance = random();
    const number = randomBelow(random, 1000);
    if (chance < 0.05) return { kind: "rename", name: `name ${number % 5}` };
    if (chance < 0.1) return { kind: "say", text: `turned \u202e ${number}` };
    if (chance < 0.15) return { kind: "say", text: `F0RB1DDEN ${number}` };
    return { kind: "say", text: `message ${number}` };
  },
  invariants: () => [gapsAreTrue(), inCausalOrder(), nothingUnsaid(), projectionsAgree()],
  converged(nodes) {
    // To compare all is slow, and mostly they differ in this already.
    const counts = new Set(nodes.map(({ chat }) => chat.conversation.events.length));
    return counts.size === 1 && new Set(nodes.map(({ chat }) => shownBy(chat))).size === 1;
  },
};

export default chatSystem;

/** All messages and names. */
function shownBy({ conversation }: Chat): string {
  const { rows } = viewOf(conversation, { nowMs: Infinity, isAlive: () => true });
  return JSON.stringify(
    rows.flatMap((row) => (row.kind === "event" ? [row.label, row.event] : [])),
  );
}
