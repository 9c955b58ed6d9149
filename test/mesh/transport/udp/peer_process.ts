/**
 * A child process that runs a UDP transport with 30% packet loss, controlled by its parent over
 * IPC.
 *
 * @module
 */
import { nodeId } from "../../../../lib/ids.ts";
import { FaultyTransport } from "../../../../lib/faults/faulty_transport.ts";
import { REAL_TIME } from "../../../../lib/platform/clock.ts";
import { openUdpTransport, type PeerInfo } from "../../../../mesh/transport/udp/udp_transport.ts";

export interface PeerSettings {
  readonly name: string;
  readonly generation: string;
  readonly port: number;
  /** Fill byte for the cluster key. */
  readonly key: number;
}

export type PeerCommand =
  | { readonly kind: "connect"; readonly address: string }
  | { readonly kind: "send"; readonly to: string; readonly texts: readonly string[] }
  | { readonly kind: "add" | "use" | "remove"; readonly key: number };

export type PeerReport =
  | { readonly kind: "open"; readonly address: string }
  | { readonly kind: "peer"; readonly peer: PeerInfo }
  | { readonly kind: "received"; readonly text: string };

const { name, generation, port, key } = JSON.parse(process.argv[2]!) as PeerSettings;
const transport = await openUdpTransport({
  self: nodeId(name),
  generation,
  port,
  keys: [keyOf(key)],
  through: (inner) =>
    new FaultyTransport({
      inner,
      plan: { rules: [{ kind: "loss", rate: 0.3 }] },
      seed: `${name}-${generation}`,
      timers: REAL_TIME,
      startedAtMs: 0,
    }),
});
transport.onPeer((peer) => report({ kind: "peer", peer }));
await transport.start({
  message: (bytes) => report({ kind: "received", text: Buffer.from(bytes).toString() }),
  malformed() {},
  lost() {},
});
process.on("message", (command: PeerCommand) => {
  if (command.kind === "connect") transport.connect(command.address);
  else if (command.kind !== "send") transport.keyring[command.kind](keyOf(command.key));
  else for (const text of command.texts) void transport.send(nodeId(command.to), Buffer.from(text));
});
process.on("disconnect", () => process.exit());
report({ kind: "open", address: transport.address });

function report(event: PeerReport): void {
  process.send!(event);
}

function keyOf(byte: number): Uint8Array {
  return new Uint8Array(32).fill(byte);
}
