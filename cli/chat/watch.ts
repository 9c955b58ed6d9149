/**
 * `hearsay chat watch`: the timelines of all participants side by side, in the browser.
 *
 * @module
 */
import { Command } from "commander";
import { Moderator } from "../../apps/chat/core/moderation/moderator.ts";
import { ChatNode } from "../../apps/chat/chat_node.ts";
import { serveChat } from "../../apps/chat/chat_page.ts";
import { complain, type PlaceFlags, transportOf, withPlaceOptions } from "./open.ts";
import { addressOption, portOption, untilSignal } from "../shared/serve.ts";

interface Flags extends PlaceFlags {
  readonly port: number;
  readonly host: string;
}

export function chatWatchCommand(): Command {
  return withPlaceOptions(new Command("watch"))
    .description("Show in the browser who has what, and what each one lacks, until Ctrl-C.")
    .addOption(portOption())
    .addOption(addressOption())
    .action(perform);
}

async function perform(flags: Flags): Promise<void> {
  // It hears everything and never joins, so nobody sees it.
  const node = await ChatNode.open({
    open: transportOf(flags),
    moderator: () => new Moderator(),
    note: complain,
    changed: () => {},
  });
  try {
    await untilSignal(await serveChat(node, flags.port, flags.host), "live");
  } finally {
    await node.close();
  }
}
