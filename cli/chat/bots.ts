/**
 * `hearsay chat bots`: participants that talk by themselves.
 *
 * @module
 */
import { join } from "node:path";
import { counted } from "../../robots/engine/format.ts";
import { randomBelow } from "../../robots/engine/random.ts";
import type { ChatNode } from "../../apps/chat/chat_node.ts";
import { type ChatFlags, complain, leaveChat, openChat } from "./open.ts";
import { onSignals } from "../shared/signals.ts";

export interface BotFlags extends ChatFlags {
  /** Messages a second. */
  readonly rate: number;
}

const TOPICS = ["the weather", "gossip", "partitions", "lunch", "clocks", "the network", "tea"];

/** Talks until it is interrupted. */
export async function runBots(count: number, flags: BotFlags): Promise<void> {
  const bots: ChatNode[] = [];
  for (let i = 1; i <= count; i++)
    bots.push(await openChat(flagsOf(i, flags, bots[0]), { note: complain, changed: () => {} }));
  process.stdout.write(`${counted(count, "bot")} talk; Ctrl-C ends it\n`);
  let said = 0;
  const timer = setInterval(() => {
    said += 1;
    void speak(bots[randomBelow(Math.random, count)]!, said);
  }, 1000 / flags.rate);
  await new Promise<void>((resolve) => {
    onSignals(() => resolve());
  });
  clearInterval(timer);
  await leaveChat(bots);
  process.stdout.write(`${counted(said, "message")} said\n`);
}

/** Each has a name, a folder and a port of its own; those that are told where to listen are told of the first. */
function flagsOf(number: number, flags: BotFlags, first: ChatNode | undefined): BotFlags {
  const { bind, dir, peer } = flags;
  const as = `${flags.as}${number}`;
  return {
    ...flags,
    as,
    ...(dir !== undefined && { dir: join(dir, as) }),
    ...(bind !== undefined &&
      first !== undefined && {
        bind: { host: bind.host, port: 0 },
        peer: [...peer, first.mesh.status().address],
      }),
  };
}

async function speak(bot: ChatNode, number: number): Promise<void> {
  const decision = await bot.perform({ kind: "say", text: textOf(bot, number) });
  if (decision.kind === "refused") complain(decision.reason);
}

/** Says something new, or answers what it has heard last. */
function textOf({ chat }: ChatNode, number: number): string {
  const last = chat.conversation.now.timeline.findLast(({ kind }) => kind === "message");
  const topic = TOPICS[number % TOPICS.length]!;
  if (last?.kind !== "message" || number % 3 === 0) return `${number}: what about ${topic}?`;
  return `${number}: to ${/^\d+/.exec(last.text)?.[0] ?? "you"}, ${topic} would be better`;
}
