/**
 * Loopback senders and receivers for the UDP benchmark: our transport with and without encryption,
 * raw datagrams and TCP.
 *
 * @module
 */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { openUdpTransport } from "../mesh/transport/udp/udp_transport.ts";
import { RECEIVER, SENDER } from "./payload.ts";

export type UdpContenderName = "plain" | "sealed" | "datagrams" | "tcp";

/**
 * Maximum datagram size, the same as in hearsay's UDP transport. Larger messages are fragmented.
 */
const DATAGRAM_BYTES = 1200;

const KEY = new Uint8Array(32).fill(7);

/** Starts a receiver that calls `arrived` with the number of bytes received. Returns its port. */
export async function listen(
  name: UdpContenderName,
  arrived: (bytes: number) => void,
): Promise<number> {
  switch (name) {
    case "tcp": {
      const server = createServer((socket) => socket.on("data", ({ length }) => arrived(length)));
      server.listen(0, "127.0.0.1");
      await once(server, "listening");
      return (server.address() as AddressInfo).port;
    }
    case "datagrams": {
      const socket = createSocket({ type: "udp4", recvBufferSize: 4 * 1024 * 1024 });
      socket.on("message", ({ length }) => arrived(length));
      socket.bind(0, "127.0.0.1");
      await once(socket, "listening");
      return socket.address().port;
    }
    default: {
      const transport = await openUdpTransport({
        self: RECEIVER,
        generation: "1",
        ...keysOf(name),
      });
      await transport.start({
        message: ({ length }) => arrived(length),
        malformed: throwMessageLost,
        lost: throwMessageLost,
      });
      return Number(transport.address.split(":")[1]);
    }
  }
}

/**
 * Connects to `port` and returns a send function, which may return a promise to signal
 * backpressure.
 */
export async function connectSender(
  name: UdpContenderName,
  port: number,
): Promise<(message: Uint8Array) => Promise<unknown> | undefined> {
  switch (name) {
    case "tcp": {
      const socket = connect(port, "127.0.0.1");
      await once(socket, "connect");
      let drained: Promise<unknown> | undefined;
      return (message) => {
        if (socket.write(message)) return undefined;
        drained ??= once(socket, "drain").finally(() => (drained = undefined));
        return drained;
      };
    }
    case "datagrams": {
      const socket = createSocket("udp4");
      socket.connect(port, "127.0.0.1");
      await once(socket, "connect");
      return (message) => {
        let sent: Promise<void> | undefined;
        for (let at = 0; at < message.length; at += DATAGRAM_BYTES) {
          const { promise, resolve } = Promise.withResolvers<void>();
          socket.send(message.subarray(at, at + DATAGRAM_BYTES), () => resolve());
          sent = promise;
        }
        return sent;
      };
    }
    default: {
      const transport = await openUdpTransport({ self: SENDER, generation: "1", ...keysOf(name) });
      await transport.start({ message() {}, malformed() {}, lost() {} });
      transport.setAddress(RECEIVER, `127.0.0.1:${port}`);
      return (message) => transport.send(RECEIVER, message);
    }
  }
}

function throwMessageLost(): never {
  throw new Error("message lost during the benchmark");
}

function keysOf(name: UdpContenderName): { keys?: Uint8Array[] } {
  return name === "sealed" ? { keys: [KEY] } : {};
}
