/**
 * How commands take part in a chat: where others are, what is not to be said, which faults there are.
 *
 * @module
 */
import { type Command, Option } from "commander";
import type { Chat } from "../../apps/chat/core/chat.ts";
import { Moderator } from "../../apps/chat/core/moderation/moderator.ts";
import { withDeadline } from "../../robots/platform/deadline.ts";
import { UserError } from "../../robots/platform/user_error.ts";
import { ChatNode } from "../../apps/chat/chat_node.ts";
import { overRedis } from "../../apps/chat/redis_transport.ts";
import { type OpenTransport, overUdp } from "../../apps/chat/transports.ts";
import { WordList } from "../../apps/chat/word_list.ts";
import { type FaultFlags, faultOptions, plannedFaults } from "../shared/fault_flags.ts";
import { readKeys } from "../shared/key_file.ts";
import { listenProblem } from "../shared/listen_problem.ts";
import { findRedisWith } from "../shared/shared_options.ts";
import { address, type Address, runName } from "../shared/values.ts";

/** Who gives no address finds others of this machine at one of these ports. */
const PORTS = Array.from({ length: 8 }, (_, i) => 7400 + i);

const HOST = "127.0.0.1";

/** For another participant to answer, which takes milliseconds where there is one. */
const ANSWER_MS_MAX = 5000;

/** Messages that a fault holds back are overtaken by those of this time. */
export const GOSSIP_MS = 500;

/** Where a chat is. */
export interface PlaceFlags {
  readonly bind?: Address;
  readonly peer: readonly string[];
  readonly keyFile?: string;
  readonly redis?: string;
}

export interface ChatFlags extends FaultFlags, PlaceFlags {
  readonly as: string;
  readonly words?: string;
  readonly dir?: string;
  readonly faults?: string;
}

export function withPlaceOptions(command: Command): Command {
  return command
    .addOption(new Option("--bind <host:port>", "UDP address to listen at").argParser(address))
    .addOption(
      new Option("--peer <host:port>", "where another one is; may be given again")
        .argParser(addressesOf)
        .default([], "those on this machine"),
    )
    .addOption(new Option("--key-file <file>", "encrypt with the key in this file, one a line"))
    .addOption(
      new Option("--redis <url>", "talk over this Redis instead of UDP").conflicts([
        "bind",
        "peer",
        "keyFile",
      ]),
    );
}

export function withChatOptions(command: Command, name: string): Command {
  withPlaceOptions(command.addOption(new Option("--as <name>", "your name").default(name)))
    .addOption(new Option("--dir <folder>", "keep there who you are and all that is said"))
    .addOption(new Option("--words <file>", "what must not be said here: a list of words"))
    .addOption(new Option("--faults <file>", "a fault plan (JSON)"));
  for (const option of faultOptions()) command.addOption(option);
  return command;
}

/**
 * Opens a participant and joins the chat.
 *
 * @throws UserError when that cannot be.
 */
export async function openChat(
  flags: ChatFlags,
  hears: { readonly note: (line: string) => void; readonly changed: () => void },
): Promise<ChatNode> {
  const plan = await plannedFaults({ ...flags, gossipMs: GOSSIP_MS });
  const words = flags.words === undefined ? undefined : new WordList(flags.words, hears.note);
  const moderator = (): Pick<Moderator, "judge"> => words ?? new Moderator();
  const { dir } = flags;
  const node = await ChatNode.open({ ...hears, dir, moderator, open: transportOf(flags) });
  node.setFaults(plan);
  const decision = await node.perform({ kind: "join", name: flags.as });
  if (decision.kind === "accepted") return node;
  await node.close();
  throw new UserError(decision.reason, 2);
}

/** Where commands without a screen tell what goes wrong. */
export function complain(line: string): void {
  process.stderr.write(`hearsay: ${line}\n`);
}

/** Says goodbye, and waits until others have that and what was said last. */
export async function leaveChat(nodes: readonly ChatNode[]): Promise<void> {
  await Promise.all(nodes.map((node) => node.perform({ kind: "leave" })));
  const confirmed = nodes.map(async ({ chat, mesh }) => {
    if (mesh.status().alive > 0) await withDeadline(mesh.flush(), ANSWER_MS_MAX, "flush");
    else if (isUnheard(chat, mesh.id)) throw new Error("nobody is there");
  });
  const results = await Promise.allSettled(confirmed);
  if (results.some(({ status }) => status === "rejected")) {
    complain("nobody has confirmed what was said last");
    process.exitCode = 1;
  }
  await Promise.all(nodes.map((node) => node.close()));
}

/** Whether nobody is known to have what was said here last. */
function isUnheard({ author, conversation }: Chat, self: string): boolean {
  const { timeline, participants } = conversation.now;
  const last = timeline.findLast((event) => event.kind === "message" && event.author === author);
  if (last === undefined) return false;
  const others = [...participants.keys()].filter((id) => id !== self);
  return others.every((id) => {
    const lacked = conversation.lackedBy(id, true);
    return lacked?.some((gap) => gap.author === author && gap.from <= last.seq) ?? true;
  });
}

/** Waits until somebody else is there. */
export async function somebodyHears(node: ChatNode): Promise<void> {
  const met = new Promise<void>((resolve) => {
    node.mesh.on("peer", () => resolve());
    if (node.mesh.status().alive > 0) resolve();
  });
  await withDeadline(met, ANSWER_MS_MAX, "joining").catch(async () => {
    await node.close();
    throw new UserError("nobody is there to hear it: begin with hearsay chat --as alice");
  });
}

export function transportOf({ bind, peer, keyFile, redis }: PlaceFlags): OpenTransport {
  if (redis !== undefined) {
    return async (id, generation) => {
      const { url } = await findRedisWith(redis, () => {});
      return overRedis(url, runName("chat"))(id, generation);
    };
  }
  const keys = keyFile === undefined ? [] : readKeys(keyFile);
  if (bind !== undefined) {
    return (id, generation) =>
      overUdp(
        bind,
        peer,
        keys,
      )(id, generation).catch((error: unknown) => {
        throw listenProblem(error, `${bind.host}:${bind.port}`);
      });
  }
  const peers = peer.length > 0 ? peer : PORTS.map((port) => `${HOST}:${port}`);
  return async (id, generation) => {
    for (const port of [...PORTS, 0]) {
      try {
        const others = peers.filter((each) => each !== `${HOST}:${port}`);
        return await overUdp({ host: HOST, port }, others, keys)(id, generation);
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== "EADDRINUSE") throw error;
      }
    }
    throw new UserError("cannot listen because no UDP port is free");
  };
}

function addressesOf(text: string, before: readonly string[]): readonly string[] {
  address(text);
  return [...before, text];
}
