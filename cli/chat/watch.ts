/**
 * `hearsay chat watch`: shows the timelines of all participants side by side in the browser.
 *
 * @module
 */
import { Command } from "commander";
import { Moderator } from "../../apps/chat/core/moderation/moderator.ts";
import { ChatNode } from "../../apps/chat/chat_node.ts";
import { serveChat } from "../../apps/chat/chat_page.ts";
import { printWarning, type TransportFlags, transportOf, withTransportOptions } from "./open.ts";
import { addressOption, portOption, keepServingUntilSignal } from "../shared/serve.ts";

interface Flags extends TransportFlags {
  readonly port: number;
  readonly host: string;
}

export function chatWatchCommand(): Command {
  return withTransportOptions(new Command("watch"))
    .description("Serve a live web page showing which participants have received each message.")
    .addOption(portOption())
    .addOption(addressOption())
    .action(watch);
}

async function watch(flags: Flags): Promise<void> {
  // This node receives all events but never announces itself, so it is invisible to the
  // participants.
  const node = await ChatNode.open({
    open: transportOf(flags),
    moderator: () => new Moderator(),
    onNotice: printWarning,
    onChange: () => {},
  });
  try {
    await keepServingUntilSignal(await serveChat(node, flags.port, flags.host), "live");
  } finally {
    await node.close();
  }
}
