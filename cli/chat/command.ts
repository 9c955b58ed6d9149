/**
 * `hearsay chat`: a chat without a server, that shows what one has not heard yet.
 *
 * @module
 */
import { Command, Option } from "commander";
import { monotonicNowMs } from "../../robots/platform/clock.ts";
import { UserError } from "../../robots/platform/user_error.ts";
import { Answers } from "../../apps/chat/answers.ts";
import { screenOf } from "../../apps/chat/screen.ts";
import { ChatTerminal } from "../../apps/chat/terminal.ts";
import { canRedraw, glyphsOf, hasColor } from "../../coordinator/ui/terminal/terminal.ts";
import { type BotFlags, runBots } from "./bots.ts";
import { chatLogCommand } from "./log.ts";
import { ChatShell } from "./shell.ts";
import { chatWatchCommand } from "./watch.ts";
import {
  type ChatFlags,
  complain,
  leaveChat,
  openChat,
  somebodyHears,
  withChatOptions,
} from "./open.ts";
import { onSignals } from "../shared/signals.ts";
import { amount, wholeNumber } from "../shared/values.ts";

/** More are slow on one machine. */
const BOTS_MAX = 200;

export function chatCommand(): Command {
  return withChatOptions(new Command("chat").enablePositionalOptions(), "somebody")
    .description("Chat without a server, and see which messages you are still missing.")
    .addHelpText(
      "after",
      `
Examples, in three terminals:
  hearsay chat --as alice
  hearsay chat --as bob
  hearsay chat bots 20 --rate 5
  hearsay chat watch

On one machine they find each other by themselves. Elsewhere each says where it is, and where another one is:
  hearsay chat --as carol --bind 10.0.0.3:7400 --peer 10.0.0.2:7400 --key-file key

While it goes on, /help shows what to type.`,
    )
    .action(talk)
    .addCommand(
      withChatOptions(new Command("say"), "somebody")
        .description("Say one thing, and leave when somebody has heard it.")
        .argument("<text...>")
        .action(say),
    )
    .addCommand(
      withChatOptions(new Command("bots"), "bot")
        .description("Let programs talk, to see how a chat copes.")
        .argument("<count>", "how many", wholeNumber(1, BOTS_MAX))
        .addOption(
          new Option("--rate <n>", "messages a second, of all together")
            .argParser(amount(0.01, 1000))
            .default(1),
        )
        .action((count: number, flags: BotFlags) => runBots(count, flags)),
    )
    .addCommand(chatWatchCommand())
    .addCommand(chatLogCommand());
}

async function talk(flags: ChatFlags): Promise<void> {
  if (!canRedraw(process.stdout, process.env) || !process.stdin.isTTY)
    throw new UserError("cannot chat because this is no terminal: try hearsay chat say", 2);
  const answers = new Answers();
  let terminal: ChatTerminal | undefined;
  const show = (lines: readonly string[]): void => {
    answers.add(lines, monotonicNowMs());
    terminal?.changed();
  };
  const changed = (): void => terminal?.changed();
  const node = await openChat(flags, { note: (line) => show([line]), changed });
  const shell = new ChatShell(node);
  const glyphs = glyphsOf(process.env);
  terminal = new ChatTerminal({
    color: hasColor(process.stdout, process.env),
    draw: (columns, lines) =>
      screenOf(shell.view(lines), {
        columns,
        lines,
        glyphs,
        self: node.mesh.id,
        notes: answers.lines,
        mode: shell.mode,
      }),
    line(line) {
      if (line.trim() === "/quit") terminal!.close();
      else void shell.perform(line).then(show);
    },
  });
  const forget = onSignals(() => terminal.close());
  await terminal.ended;
  // When a window is closed more than one may come, and a goodbye takes a moment.
  process.on("SIGHUP", () => {});
  forget();
  await leaveChat([node]);
}

async function say(words: readonly string[], flags: ChatFlags): Promise<void> {
  const node = await openChat(flags, { note: complain, changed: () => {} });
  await somebodyHears(node);
  const decision = await node.perform({ kind: "say", text: words.join(" ") });
  await leaveChat([node]);
  if (decision.kind === "refused") throw new UserError(decision.reason);
}
