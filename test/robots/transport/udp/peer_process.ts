/**
 * A process that talks over UDP and does what its parent says; a third of its datagrams get lost.
 *
 * @module
 */
import { robotId } from "../../../../robots/engine/ids.ts";
import { FaultyTransport } from "../../../../robots/faults/faulty_transport.ts";
import { REAL_TIME } from "../../../../robots/platform/clock.ts";
import { openUdpTransport, type PeerInfo } from "../../../../robots/transport/udp/udp_transport.ts";

export interface PeerSettings {
  readonly name: string;
  readonly generation: string;
  readonly port: number;
  /** One byte, repeated. */
  readonly key: number;
}

export type PeerOrder =
  | { readonly do: "greet"; readonly address: string }
  | { readonly do: "send"; readonly to: string; readonly texts: readonly string[] }
  | { readonly do: "add" | "use" | "remove"; readonly key: number };

export type PeerReport =
  | { readonly is: "open"; readonly address: string }
  | { readonly is: "met"; readonly peer: PeerInfo }
  | { readonly is: "received"; readonly text: string };

const { name, generation, port, key } = JSON.parse(process.argv[2]!) as PeerSettings;
const transport = await openUdpTransport({
  self: robotId(name),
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
transport.onPeer((peer) => report({ is: "met", peer }));
await transport.start({
  message: (bytes) => report({ is: "received", text: Buffer.from(bytes).toString() }),
  malformed() {},
  lost() {},
});
process.on("message", (order: PeerOrder) => {
  if (order.do === "greet") transport.greet(order.address);
  else if (order.do !== "send") transport.keys[order.do](keyOf(order.key));
  else for (const text of order.texts) void transport.send(robotId(order.to), Buffer.from(text));
});
process.on("disconnect", () => process.exit());
report({ is: "open", address: transport.address });

function report(what: PeerReport): void {
  process.send!(what);
}

function keyOf(byte: number): Uint8Array {
  return new Uint8Array(32).fill(byte);
}
