/**
 * The floor for replicated writes. Each node sends its batches as JSON to every peer over TCP, and
 * stores the entries in a `Map`. There is no conflict resolution, initial sync or reconnection.
 *
 * @module
 */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { drain, readFrames, writeFrame } from "./frames.ts";
import type { Entry, OpenStore } from "./store.ts";

const HOST = "127.0.0.1";

export const openBareTcp: OpenStore = async ({ seed }) => {
  const map = new Map<string, unknown>();
  const sockets: Socket[] = [];
  const peerAddresses: string[] = [];
  let onChange: ((key: string) => void) | undefined;

  function apply(entries: readonly Entry[]): void {
    for (const [key, value] of entries) {
      map.set(key, value);
      onChange?.(key);
    }
  }

  /** Exchanges a first frame with each side's address and peers. Returns the other side's peers. */
  function attach(socket: Socket): Promise<string[]> {
    // Connections are reset when the cluster is killed.
    sockets.push(socket.setNoDelay().on("error", () => {}));
    writeFrame(socket, encode([address, ...peerAddresses]));
    return new Promise((resolve) => {
      let onMessage = (message: unknown): void => {
        const [peerAddress, ...others] = message as string[];
        peerAddresses.push(peerAddress!);
        onMessage = (batch) => apply(batch as Entry[]);
        resolve(others);
      };
      readFrames(socket, (frames) => {
        for (const frame of frames) onMessage(JSON.parse(frame.toString()));
      });
    });
  }

  const server = createServer((socket) => void attach(socket));
  await once(server.listen(0, HOST), "listening");
  const address = String((server.address() as AddressInfo).port);
  const dial = (peerAddress: string) => attach(connect(Number(peerAddress), HOST));
  if (seed !== undefined) await Promise.all((await dial(seed)).map(dial));
  return {
    address,
    get: (key) => map.get(key),
    write(entries) {
      const frame = encode(entries);
      for (const socket of sockets) writeFrame(socket, frame);
      apply(entries);
    },
    writable: () => drain(sockets),
    subscribe(listener) {
      onChange = listener;
      return () => (onChange = undefined);
    },
  };
};

function encode(message: unknown): Buffer {
  return Buffer.from(JSON.stringify(message));
}
