/**
 * Yjs baseline modeled on y-websocket: each node has a document, and the first node relays updates
 * over TCP.
 *
 * @module
 */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { applyUpdate, Doc, encodeStateAsUpdate } from "yjs";
import type { OpenNode } from "./mesh_node.ts";

/** Size of the IP and TCP headers. */
const HEADER_BYTES = 52;

const LENGTH_BYTES = 4;

export const openYjs: OpenNode = async ({ addresses: [first] }, wire, changed) => {
  const doc = new Doc();
  const state = doc.getMap<string>("keys");
  // Track the size here because `Y.Map.size` recounts the keys on every access.
  let size = 0;
  state.observe(({ keysChanged }) => void (size += keysChanged.size));
  const sockets = new Set<Socket>();
  const send = (socket: Socket, update: Uint8Array): void => {
    const length = Buffer.alloc(LENGTH_BYTES);
    length.writeUInt32LE(update.length);
    socket.write(Buffer.concat([length, update]));
    wire.sentBytes += HEADER_BYTES + LENGTH_BYTES + update.length;
  };
  const join = (socket: Socket): void => {
    socket.setNoDelay(true);
    sockets.add(socket);
    readFrames(socket, (update) => applyUpdate(doc, update, socket));
    send(socket, encodeStateAsUpdate(doc));
  };
  doc.on("update", (update: Uint8Array, from: unknown) => {
    for (const socket of sockets) if (socket !== from) send(socket, update);
    changed();
  });
  const server = createServer(join).listen(0, "127.0.0.1");
  await once(server, "listening");
  if (first !== undefined) {
    const socket = connect(Number(first), "127.0.0.1");
    await once(socket, "connect");
    join(socket);
  }
  return {
    address: String((server.address() as AddressInfo).port),
    get size() {
      return size;
    },
    has: (key) => state.has(key),
    set: (key, value) => void state.set(key, value),
    hasPeers: () => true,
  };
};

function readFrames(socket: Socket, onFrame: (frame: Uint8Array) => void): void {
  let parts: Buffer[] = [];
  let left = 0;
  socket.on("data", (data: Buffer) => {
    parts.push(data);
    left -= data.length;
    if (left > 0) return;
    let bytes = Buffer.concat(parts);
    for (;;) {
      const length = bytes.length < LENGTH_BYTES ? 0 : bytes.readUInt32LE();
      left = LENGTH_BYTES + length - bytes.length;
      if (left > 0) break;
      onFrame(bytes.subarray(LENGTH_BYTES, LENGTH_BYTES + length));
      bytes = bytes.subarray(LENGTH_BYTES + length);
    }
    parts = [bytes];
  });
}
