/**
 * `hearsay chat bots`: runs participants that send generated messages.
 *
 * @module
 */
import { join } from "node:path";
import { pluralize } from "../../lib/format.ts";
import { randomBelow } from "../../lib/random.ts";
import type { ChatNode } from "../../apps/chat/chat_node.ts";
import { type ChatFlags, leaveChat, openChat } from "./open.ts";
import { onSignals } from "../shared/signals.ts";
import { printNotice } from "../../ui/terminal/wrap.ts";

export interface BotFlags extends ChatFlags {
  /** Total number of messages that the bots send per second. */
  readonly rate: number;
}

const TOPICS = ["the weather", "gossip", "partitions", "lunch", "clocks", "the network", "tea"];

/** Runs `count` bots until the process is interrupted. */
export async function runBots(count: number, flags: BotFlags): Promise<void> {
  const bots: ChatNode[] = [];
  for (let i = 1; i <= count; i++)
    bots.push(
      await openChat(flagsForBot(i, flags, bots[0]), {
        onNotice: printNotice,
        onChange: () => {},
      }),
    );
  // Install the handlers before inviting the user to press Ctrl-C.
  const interrupted = new Promise((resolve) => void onSignals(resolve));
  process.stdout.write(`${pluralize(count, "bot")} running; press Ctrl-C to stop\n`);
  let sent = 0;
  const timer = setInterval(() => {
    sent += 1;
    void sendMessage(bots[randomBelow(Math.random, count)]!, sent);
  }, 1000 / flags.rate);
  await interrupted;
  clearInterval(timer);
  await leaveChat(bots);
  process.stdout.write(`${pluralize(sent, "message")} sent\n`);
}

/**
 * Returns the flags for one bot, which gets its own name, directory and port. If `--bind` is set,
 * the first bot is the seed peer for all the others.
 */
function flagsForBot(number: number, flags: BotFlags, first: ChatNode | undefined): BotFlags {
  const { bind, dir, peers } = flags;
  const as = `${flags.as}${number}`;
  return {
    ...flags,
    as,
    ...(dir !== undefined && { dir: join(dir, as) }),
    // The advertised address leads to the first bot only.
    ...(first !== undefined && { advertise: undefined }),
    ...(bind !== undefined &&
      first !== undefined && {
        bind: { host: bind.host, port: 0 },
        peers: [...peers, first.mesh.status().address],
      }),
  };
}

async function sendMessage(bot: ChatNode, number: number): Promise<void> {
  const decision = await bot.execute({ kind: "say", text: generateMessageText(bot, number) });
  if (decision.kind === "refused") printNotice(decision.reason);
}

/**
 * Generates the text of a bot's next message, which either starts a new topic or replies to the
 * latest message.
 */
function generateMessageText({ chat }: ChatNode, number: number): string {
  const last = chat.conversation.now.timeline.findLast(({ kind }) => kind === "message");
  const topic = TOPICS[number % TOPICS.length]!;
  if (last?.kind !== "message" || number % 3 === 0) return `${number}: what about ${topic}?`;
  return `${number}: to ${/^\d+/.exec(last.text)?.[0] ?? "you"}, ${topic} would be better`;
}
