/**
 * `hearsay chat watch`: shows the timelines of all participants side by side in the browser.
 *
 * @module
 */
import { Command } from "commander";
import { Moderator } from "../../apps/chat/core/moderation/moderator.ts";
import { serveChat } from "../../apps/chat/chat_page.ts";
import { openNode, printWarning, type TransportFlags, withTransportOptions } from "./open.ts";
import type { ListenOptions } from "../../ui/web/http_server.ts";
import {
  addressOption,
  allowedHostsOption,
  portOption,
  keepServingUntilSignal,
} from "../shared/serve.ts";

interface Flags extends TransportFlags, ListenOptions {}

export function chatWatchCommand(): Command {
  return withTransportOptions(new Command("watch"))
    .description("Serve a live web page showing which participants have received each message.")
    .addOption(portOption())
    .addOption(addressOption())
    .addOption(allowedHostsOption())
    .action(watch);
}

async function watch(flags: Flags): Promise<void> {
  // This node receives all events but never announces itself, so it is invisible to the
  // participants.
  const node = await openNode(flags, {
    moderator: () => new Moderator(),
    onNotice: printWarning,
    onChange: () => {},
  });
  try {
    await keepServingUntilSignal(await serveChat(node, flags), "live");
  } finally {
    await node.close();
  }
}
