/**
 * `hearsay chat`: a peer-to-peer chat that shows which messages are missing.
 *
 * @module
 */
import { Command, Option } from "commander";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { CommandOutput } from "../../apps/chat/command_output.ts";
import { screenOf } from "../../apps/chat/screen.ts";
import { ChatTerminal } from "../../apps/chat/terminal.ts";
import { Viewport } from "../../apps/chat/viewport.ts";
import { canRedraw, glyphsOf, hasColor } from "../../ui/terminal/terminal.ts";
import { type BotFlags, runBots } from "./bots.ts";
import { chatLogCommand } from "./log.ts";
import { ChatShell } from "./shell.ts";
import { chatWatchCommand } from "./watch.ts";
import { type ChatFlags, leaveChat, openChat, waitForPeer, withChatOptions } from "./open.ts";
import { rejectLeadingOptions } from "../shared/shared_options.ts";
import { onSignals } from "../shared/signals.ts";
import { numberInRange, integerInRange } from "../shared/values.ts";
import { printNotice } from "../../ui/terminal/wrap.ts";

/** Maximum number of bots. A single machine cannot reasonably run more. */
const BOTS_MAX = 200;

export function chatCommand(): Command {
  return withChatOptions(new Command("chat").enablePositionalOptions(), "guest")
    .description("Join a peer-to-peer chat that shows which messages you have not yet received.")
    .addHelpText(
      "after",
      `
Examples, each in its own terminal:
  hearsay chat --as alice
  hearsay chat --as bob
  hearsay chat bots 20 --rate 5
  hearsay chat watch

Peers on one machine discover each other. Across machines, pass addresses:
  hearsay chat --as carol --bind 10.0.0.3:7400 --peers 10.0.0.2:7400 \\
    --key-file cluster.key

Type /help in the chat to list commands. Page Up and Page Down scroll.`,
    )
    .hook("preSubcommand", rejectLeadingOptions)
    .action(runInteractive)
    .addCommand(
      withChatOptions(new Command("say"), "guest")
        .description("Send one message and exit once a peer acknowledges it.")
        .summary("Send one message and exit")
        .argument("<text...>", "the message")
        .addHelpText("after", "\nExamples:\n  hearsay chat say --as ci the build passed")
        .action(sendOnce),
    )
    .addCommand(
      withChatOptions(new Command("bots"), "bot")
        .description("Run bots that generate chat traffic.")
        .summary("Run bots that generate traffic")
        .addHelpText("after", "\nExamples:\n  hearsay chat bots 20 --rate 5")
        .argument("<count>", "number of bots to run", integerInRange(1, BOTS_MAX))
        .addOption(
          new Option("--rate <n>", "total number of messages that the bots send per second")
            .helpGroup("Common options:")
            .argParser(numberInRange(0.01, 1000))
            .default(1),
        )
        .action((count: number, flags: BotFlags) => runBots(count, flags)),
    )
    .addCommand(chatWatchCommand())
    .addCommand(chatLogCommand());
}

async function runInteractive(flags: ChatFlags): Promise<void> {
  if (!canRedraw(process.stdout, process.env) || !process.stdin.isTTY)
    throw new UserError(
      "cannot start chat: an interactive terminal is required; to send a message from a script, use 'hearsay chat say'",
      2,
    );
  const output = new CommandOutput();
  let terminal: ChatTerminal | undefined;
  const show = (lines: readonly string[]): void => {
    output.add(lines, monotonicNowMs());
    terminal?.invalidate();
  };
  const onChange = (): void => terminal?.invalidate();
  const node = await openChat(flags, { onNotice: (line) => show([line]), onChange });
  const shell = new ChatShell(node);
  const viewport = new Viewport();
  const glyphs = glyphsOf(process.env);
  terminal = new ChatTerminal({
    color: hasColor(process.stdout, process.env),
    draw: (columns, lines) =>
      screenOf(shell.view(viewport.isScrolled ? Infinity : lines), {
        columns,
        lines,
        glyphs,
        self: node.mesh.id,
        notes: output.lines,
        mode: shell.mode,
        viewport,
      }),
    onScroll: (pages) => viewport.scroll(pages),
    onLine(line) {
      viewport.scrollToEnd();
      if (line.trim() === "/quit") terminal!.close();
      else void shell.execute(line).then(show);
    },
  });
  // The handlers stay installed, so that closing the terminal cannot cut the shutdown short.
  onSignals(() => terminal.close());
  await terminal.ended;
  await leaveChat([node]);
}

async function sendOnce(words: readonly string[], flags: ChatFlags): Promise<void> {
  const node = await openChat(flags, { onNotice: printNotice, onChange: () => {} });
  await waitForPeer(node);
  const decision = await node.execute({ kind: "say", text: words.join(" ") });
  await leaveChat([node]);
  if (decision.kind === "refused") throw new UserError(decision.reason, 2);
}
