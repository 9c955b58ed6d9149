/**
 * Implements `--log-net-send` and `--log-net-recv`, which log each message to stderr.
 *
 * @module
 */
import { stringifyJson } from "../../lib/json.ts";
import { NS_PER_S } from "../../workbench/clock/clock.ts";
import type { Envelope, NetworkJournal } from "../../workbench/maelstrom/network/envelope.ts";
import { printable } from "../../ui/terminal/printable.ts";

export function netLogs(flags: {
  readonly logNetSend?: boolean;
  readonly logNetRecv?: boolean;
}): NetworkJournal[] {
  const { logNetSend = false, logNetRecv = false } = flags;
  if (!logNetSend && !logNetRecv) return [];
  return [
    {
      sent: (envelope, atNs) => void (logNetSend && logMessage("send", envelope, atNs)),
      received: (envelope, atNs) => void (logNetRecv && logMessage("recv", envelope, atNs)),
      lost: (envelope, atNs, reason) =>
        void (logNetRecv && logMessage(`lost (${reason})`, envelope, atNs)),
      duplicated: (envelope, atNs) => void (logNetSend && logMessage("duplicate", envelope, atNs)),
    },
  ];
}

function logMessage(event: string, { id, src, dest, body }: Envelope, atNs: number): void {
  const at = (atNs / NS_PER_S).toFixed(6);
  process.stderr.write(
    `${at} ${event} ${id} ${src} -> ${dest} ${printable(stringifyJson(body))}\n`,
  );
}
