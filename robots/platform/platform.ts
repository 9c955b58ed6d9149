/**
 * The operating system boundary. The mesh, the datagram protocol and the journal perform all I/O
 * through a {@linkcode Platform}, so the simulator can run them unchanged.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import { lookup } from "node:dns";
import type { Environment } from "../engine/environment.ts";
import { REAL_TIME } from "./clock.ts";
import { type FileSystem, NODE_FILE_SYSTEM } from "./file_system.ts";
import { bindUdp, type UdpSocket } from "./udp_socket.ts";

/** Clocks, randomness, network and disk of one process. `nowMs` is monotonic. */
export interface Platform extends Environment {
  /** Returns the wall-clock time in milliseconds since the Unix epoch. It may jump. */
  readonly wallMs: () => number;
  /** Returns `count` random bytes for keys, nonces and unique IDs. */
  readonly randomBytes: (count: number) => Uint8Array;
  /**
   * Binds a UDP socket. Port 0 selects a free port.
   *
   * @throws Error with a system code such as `EADDRINUSE` if the socket cannot be bound.
   */
  readonly bindUdp: (host: string, port: number) => Promise<UdpSocket>;
  /**
   * Resolves a host name to an IPv4 or IPv6 address.
   *
   * @throws Error with a system code such as `ENOTFOUND` if the lookup fails.
   */
  readonly lookup: (host: string, family: 4 | 6) => Promise<string>;
  /** Storage for journals. */
  readonly fileSystem: FileSystem;
  /** Reports an error that has no caller or listener to receive it. */
  readonly warn: (error: Error) => void;
}

/** The real operating system. Globals are read on each call, so fake timers work with it. */
export const NODE_PLATFORM: Platform = {
  ...REAL_TIME,
  wallMs: () => Date.now(),
  randomBytes: (count) => randomBytes(count),
  bindUdp,
  lookup: (host, family) =>
    new Promise((resolve, reject) => {
      lookup(host, family, (error, address) => (error === null ? resolve(address) : reject(error)));
    }),
  fileSystem: NODE_FILE_SYSTEM,
  warn: (error) => process.emitWarning(error),
};
