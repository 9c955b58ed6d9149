/**
 * The operating system boundary. The mesh, the datagram protocol and the journal perform all I/O
 * through a {@linkcode Platform}, so the simulator can run them unchanged.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import { lookup } from "node:dns/promises";
import type { Cancel, Environment } from "../environment.ts";
import { REAL_TIME } from "./clock.ts";
import { isExiting, onExit } from "./exit_hooks.ts";
import { type FileSystem, NODE_FILE_SYSTEM } from "./file_system.ts";
import { LookupQueue } from "./lookup_queue.ts";
import { projectDirectory } from "./project.ts";
import { bindTcp, type TcpPort } from "./tcp_port.ts";
import { bindUdp, type UdpSocket } from "./udp_socket.ts";
import { loadUserKey, type UserKey } from "./user_key.ts";

/** Clocks, randomness, network and disk of one process. `nowMs` is monotonic. */
export interface Platform extends Environment {
  /** Returns the wall-clock time in milliseconds since the Unix epoch. It may jump. */
  readonly wallMs: () => number;
  /**
   * Calls `action` once the running callback has returned, and before the event loop runs a timer or
   * handles I/O.
   */
  readonly atTurnEnd: (action: () => void) => void;
  /** Returns `count` random bytes for keys, nonces and unique IDs. */
  readonly randomBytes: (count: number) => Uint8Array;
  /**
   * Binds a UDP socket. Port 0 selects a free port.
   *
   * @throws Error with a system code such as `EADDRINUSE` if the socket cannot be bound.
   */
  readonly bindUdp: (host: string, port: number) => Promise<UdpSocket>;
  /**
   * Listens on a TCP port of an IP address.
   *
   * @throws Error with a system code such as `EADDRINUSE` if the port cannot be bound.
   */
  readonly bindTcp: (ip: string, port: number) => Promise<TcpPort>;
  /**
   * Resolves a host name to all of its IPv4 and IPv6 addresses.
   *
   * @param signal Cancels the lookup if it has not started yet.
   * @throws Error with a system code such as `ENOTFOUND` if the lookup fails.
   */
  readonly lookup: (host: string, signal?: AbortSignal) => Promise<readonly string[]>;
  /** Storage for journals. */
  readonly fileSystem: FileSystem;
  /** Returns the key for nodes on loopback that are given none. */
  readonly userKey: () => UserKey;
  /** Returns the directory of the project to which this process belongs. */
  readonly projectDirectory: () => string;
  /** Reports an error that has no caller or listener to receive it. */
  readonly warn: (error: Error) => void;
  /** Calls a synchronous action when the process exits, unless a signal or power failure ends it. */
  readonly onExit: (action: () => void) => Cancel;
}

/** The real operating system. Globals are read on each call, so fake timers work with it. */
export const NODE_PLATFORM: Platform = {
  ...REAL_TIME,
  wallMs: () => Date.now(),
  // A microtask would run after every `await`, and an immediate only after other callbacks.
  atTurnEnd: (action) => process.nextTick(action),
  randomBytes: (count) => randomBytes(count),
  bindUdp,
  bindTcp,
  // All meshes in the process share this queue, because they share the thread pool.
  lookup: new LookupQueue(
    async (host) => (await lookup(host, { all: true })).map(({ address }) => address),
    REAL_TIME.nowMs,
  ).lookup,
  fileSystem: NODE_FILE_SYSTEM,
  userKey: loadUserKey,
  projectDirectory,
  warn: emitWarning,
  onExit,
};

function emitWarning(error: Error & { readonly code?: unknown }): void {
  // Node prints a warning in the next tick, which an exiting process does not reach.
  if (isExiting()) return console.error(`hearsay: ${error.message}`);
  try {
    process.emitWarning(error);
  } catch {
    // Node rejects an error that was created in another realm, such as a Jest test.
    const { message, name, code } = error;
    process.emitWarning(message, { type: name, ...(typeof code === "string" && { code }) });
  }
}
