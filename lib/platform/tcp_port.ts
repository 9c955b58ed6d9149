/**
 * A minimal TCP interface and its implementation on `node:net`.
 *
 * @module
 */
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { isWildcard } from "./reachable_host.ts";

/** A listening TCP port, which also opens connections from its IP address. */
export interface TcpPort {
  /** Starts passing incoming connections to `listener`. Earlier ones are closed. */
  listen(listener: (socket: TcpSocket) => void): void;
  /** Starts connecting to an IP address. A failure is reported as the end of the connection. */
  connect(ip: string, port: number): TcpSocket;
  /** Releases the port. Must be called at most once, after closing all of its sockets. */
  close(): Promise<void>;
}

/** One end of a TCP connection. */
export interface TcpSocket {
  /**
   * Starts receiving. Call it at once on a new socket.
   *
   * @param onEnd Called when the connection fails or either side closes it, possibly more than once.
   */
  listen(onData: (bytes: Uint8Array) => void, onEnd: () => void): void;
  /** Queues bytes without a limit, or ignores them after `close()`. They must not change later. */
  write(bytes: Uint8Array): void;
  /** Closes the connection and discards the bytes that are still queued. Idempotent. */
  close(): void;
}

/** Listens on a real port. @throws Error if the address is in use or unavailable. */
export async function bindTcp(host: string, port: number): Promise<TcpPort> {
  let onConnection: ((socket: TcpSocket) => void) | undefined;
  const server = createServer({ noDelay: true }, (socket) => {
    if (onConnection === undefined) socket.destroy();
    else onConnection(wrap(socket));
  });
  // Without `exclusive`, node:cluster workers share a port and get each other's connections.
  await once(server.listen({ host, port, exclusive: true }), "listening");
  // A failed accept, for example for lack of file descriptors, affects only that connection.
  server.on("error", () => {});
  const source = isWildcard(host) ? {} : { localAddress: host };
  return {
    listen(listener) {
      onConnection = listener;
    },
    connect: (ip, toPort) => wrap(connect({ ...source, host: ip, port: toPort, noDelay: true })),
    close: () => new Promise((resolve) => void server.close(() => resolve())),
  };
}

function wrap(socket: Socket): TcpSocket {
  // Every error is followed by a "close" event.
  socket.on("error", () => {});
  return {
    listen(onData, onEnd) {
      socket.on("data", onData).on("end", onEnd).on("close", onEnd);
    },
    write(bytes) {
      if (!socket.writable) return;
      // Combine the writes of one tick into a single system call.
      if (socket.writableCorked === 0) {
        socket.cork();
        process.nextTick(() => socket.uncork());
      }
      socket.write(bytes);
    },
    close: () => void socket.destroy(),
  };
}
