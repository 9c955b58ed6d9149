/**
 * Length-prefixed frames on TCP sockets, for the stores that the mesh is compared with.
 *
 * @module
 */
import { once } from "node:events";
import type { Socket } from "node:net";
import { setImmediate } from "node:timers/promises";

const LENGTH_BYTES = 4;

/** Queues a length-prefixed frame. All frames of one tick are sent in a single system call. */
export function writeFrame(socket: Socket, frame: Uint8Array): void {
  const length = Buffer.allocUnsafe(LENGTH_BYTES);
  length.writeUInt32LE(frame.length);
  socket.cork();
  socket.write(length);
  socket.write(frame);
  process.nextTick(() => socket.uncork());
}

/** Passes the complete frames of each read to `onFrames`. */
export function readFrames(socket: Socket, onFrames: (frames: readonly Buffer[]) => void): void {
  let parts: Buffer[] = [];
  let missingBytes = 0;
  socket.on("data", (data: Buffer) => {
    parts.push(data);
    missingBytes -= data.length;
    if (missingBytes > 0) return;
    const frames: Buffer[] = [];
    let bytes = Buffer.concat(parts);
    for (;;) {
      const end = LENGTH_BYTES + (bytes.length < LENGTH_BYTES ? 0 : bytes.readUInt32LE());
      missingBytes = end - bytes.length;
      if (missingBytes > 0) break;
      frames.push(bytes.subarray(LENGTH_BYTES, end));
      bytes = bytes.subarray(end);
    }
    // Copy the remainder, so that it does not keep a large frame in memory.
    parts = [Buffer.from(bytes)];
    if (frames.length > 0) onFrames(frames);
  });
}

/** Yields to the event loop, and then waits for each socket whose send buffer is full. */
export async function drain(sockets: readonly Socket[]): Promise<void> {
  await setImmediate();
  for (const socket of sockets) if (socket.writableNeedDrain) await once(socket, "drain");
}
