/**
 * A sending or receiving process of the `wire:rate` benchmark.
 *
 * @module
 */
import { peerSettings, serve } from "./peer.ts";
import { openEnd, type WireSettings } from "./wire_ends.ts";

export interface WirePeerSettings extends WireSettings {
  readonly isReceiver: boolean;
}

/** Asks a process to send further messages, and to reply once it has received a total of `until`. */
export interface WireRequest {
  readonly send?: number;
  readonly until?: number;
}

const settings = peerSettings() as WirePeerSettings;
let received = 0;
let awaited: { readonly total: number; readonly resolve: () => void } | undefined;
const end = await openEnd(settings, settings.isReceiver ? onPayload : undefined);

serve(async ({ send = 0, until = 0 }: WireRequest) => {
  for (let i = 0; i < send; i++) end.send();
  if (received < until) await new Promise<void>((resolve) => (awaited = { total: until, resolve }));
  return {};
});

function onPayload(): void {
  received += 1;
  if (received === awaited?.total) awaited.resolve();
}
