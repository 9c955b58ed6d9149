/**
 * Runs the real `net.Socket` and `net.Server` on the simulated TCP stack, by replacing the libuv
 * handles below them.
 *
 * @module
 */
import { AsyncResource } from "node:async_hooks";
import http2 from "node:http2";
import https from "node:https";
import net from "node:net";
import tls from "node:tls";
import type { Cancel } from "../../../lib/environment.ts";
import type { RetryPolicy, TcpConnection, TcpListener } from "../../cluster/simulated_tcp.ts";
import { RequestTracker } from "../evidence.ts";
import {
  bindingOf,
  destinationOf,
  errnoOf,
  hostNameOf,
  socketName,
  sourceOf,
} from "./addresses.ts";
import {
  currentProcess,
  type ProgramExitCause,
  type ProgramProcess,
  type Patches,
  type ProcessResource,
} from "./context.ts";
import { withCallSite } from "./refusals.ts";

/** The private members of `net.Socket` and `net.Server` that are used here. */
interface NetInternals extends net.Socket {
  _handle: unknown;
  _isStdio?: boolean;
  _peername: unknown;
  _pendingData: unknown;
  _reset(): void;
  _unrefTimer(): void;
}

/** The array through which a stream handle passes numbers to its `onread` callback. */
interface StreamBinding {
  readonly streamBaseState: Int32Array;
  readonly kReadBytesOrError: number;
  readonly kArrayBufferOffset: number;
}

interface HandleRequest {
  oncomplete?(status: number, ...more: unknown[]): void;
}

type Chunk = string | Uint8Array;
type WriteCallback = (error?: Error) => void;
type WriteArgs = [isList: boolean, data: unknown, encoding: BufferEncoding, done: WriteCallback];
type ListenArgs = [
  ip: string | null,
  port: number,
  type: 4 | 6,
  unknown,
  fd?: number,
  flags?: number,
];

/** The size of libuv's read buffer. */
const READ_BYTES_MAX = 65_536;
/** Flags of `uv_tcp_bind`. */
const IPV6_ONLY = 1;
const REUSE_PORT = 2;
/** Linux's default, which applies if the program gives no delay. */
const SYSTEM_KEEP_ALIVE: RetryPolicy = { firstMs: 7_200_000, intervalMs: 75_000, retries: 9 };

/** The real handles that are in blocking mode. Setting it for every call would be slow. */
const BLOCKING_HANDLES = new WeakSet<object>();

export function patchSockets(patches: Patches): void {
  const socket = net.Socket.prototype as NetInternals;
  const server = net.Server.prototype as net.Server & { _handle: unknown };
  const binding = privateBinding("stream_wrap") as StreamBinding;
  const reinitialize = symbolOf(socket, "kReinitializeHandle");
  patches.route(socket, "connect", (process, args, real, self) => {
    // `net.connect` passes its arguments as one array.
    const [target] = args.flat() as (string | { path?: string } | undefined)[];
    const isPath = typeof target === "string" && !(Number(target) >= 0);
    const path = typeof target === "object" ? target?.path : isPath && target;
    if (path) throw process.escape(`net.connect to the Unix socket ${path} is not simulated`);
    checkOwner(process, self._handle, "socket.connect");
    if (typeof target === "object" && "port" in target)
      process.local(createPlainTargets).add(targetOf(target));
    if (self.destroyed || !self._handle) {
      self._peername = null;
      const attach = Reflect.get(self, reinitialize) as (handle: object) => void;
      attach.call(self, new StreamHandle(process, binding));
    }
    // Node.js would create a native handle for each further address that a custom lookup returns.
    self.once("connectionAttempt", () => {
      if ((self.autoSelectFamilyAttemptedAddresses as string[] | undefined) !== undefined)
        throw process.escape("net.connect to several addresses of one name is not simulated");
    });
    return withCallSite(() => real(...args));
  });
  patches.route(socket, "_writeGeneric", (_, args: WriteArgs, real, self) => {
    if (!(self._handle instanceof StreamHandle) || self.connecting) return real(...args);
    const [isList, data, encoding, done] = args;
    const list = data as { chunk: Chunk; encoding: BufferEncoding }[];
    self._pendingData = null;
    self._unrefTimer();
    const bytes = isList
      ? Buffer.concat(list.map((each) => toBytes(each.chunk, each.encoding)))
      : toBytes(data as Chunk, encoding);
    return self._handle.write(bytes, done, self);
  });
  // The real method accepts only a native handle.
  patches.route(socket, "resetAndDestroy", (_, __, real, self) => {
    if (!(self._handle instanceof StreamHandle)) return real();
    return self.connecting ? self.once("connect", () => self._reset()) : self._reset();
  });
  for (const name of ["write", "end", "destroy", "read", "pause", "resume", "setTimeout"]) {
    patches.route(socket, name, (process, args, real, self) => {
      if (!self._isStdio) checkOwner(process, self._handle, `socket.${name}`);
      return real(...args);
    });
  }
  patches.route(server, "close", (process, args, real, self) => {
    checkOwner(process, self._handle, "server.close");
    return real(...args);
  });
  patches.route(server, "_listen2", (process, args: ListenArgs, real, self) => {
    const [ip, port, type, backlog, fd, flags = 0] = args;
    const refuse = (what: string): Error =>
      process.escape(`server.listen ${what} is not simulated`);
    if (self instanceof tls.Server) throw refuse("with TLS");
    if (typeof fd === "number" || self._handle) throw refuse("on a file descriptor or handle");
    if (port === -1) throw refuse(`on the Unix socket ${ip}`);
    if (flags & REUSE_PORT) throw refuse("with reusePort");
    self._handle = new ServerHandle(process, binding, ip ?? "::", port, flags);
    return real(ip ?? "::", port, ip === null ? 6 : type, backlog, fd, flags);
  });
  patches.routeNew(net, "Socket", (process, [options], real) => {
    if (typeof options !== "number" && (options as net.SocketConstructorOpts)?.fd === undefined)
      return real(options);
    throw process.escape("net.Socket on a file descriptor is not simulated");
  });
  patches.define(socket, "constructor", { value: net.Socket, writable: true });
  const advice = "use plain TCP or HTTP/1.1 in simulations";
  patches.refuse(tls, "tls", ["createServer"], advice);
  // Some clients, such as the mesh, try TLS after a plain connection was reset. That probe fails as
  // it would against any plain server. All other uses need a TLS server, which cannot exist here.
  patches.route(tls, "connect", (process, [options]: [tls.ConnectionOptions?]) => {
    if (options?.socket || !process.local(createPlainTargets).has(targetOf(options)))
      throw process.escape(`tls.connect is not simulated; ${advice}`);
    const probe = net.connect(options as net.TcpNetConnectOpts);
    const error = Object.assign(new Error("the server does not speak TLS"), { code: "EPROTO" });
    return probe.once("connect", () => probe.destroy(error));
  });
  patches.refuse(https, "https", ["request", "get", "createServer"], advice);
  const http2Calls = ["connect", "createServer", "createSecureServer", "performServerHandshake"];
  patches.refuse(http2, "http2", http2Calls, advice);
  patches.route(tls.TLSSocket.prototype, "_wrapHandle", (process) => {
    throw process.escape(`tls.TLSSocket is not simulated; ${advice}`);
  });
}

/** The part of a libuv handle that all sockets share. */
export abstract class SocketHandle implements ProcessResource {
  readonly process: ProgramProcess;
  protected isReferenced = true;
  protected isClosed = false;
  /** The async context of the handle's callbacks. */
  protected scope = new AsyncResource("SimulatedSocket");

  constructor(process: ProgramProcess) {
    this.process = process;
    process.resources.add(this);
  }

  abstract hasRef(): boolean;

  /** Frees the address or connection. */
  protected abstract dispose(): void;

  release(cause: ProgramExitCause): void {
    this.isClosed = true;
    if (cause !== "power-cut") this.dispose();
  }

  close(done?: () => void): void {
    if (this.process.resources.delete(this) && !this.process.hasExited) this.release(0);
    if (done === undefined) return;
    const finish = (): void => this.process.after(0, () => this.scope.runInAsyncScope(done));
    // The event loop runs close callbacks after the immediates of the same iteration.
    if (this.process.isInImmediate) finish();
    else this.process.after(0, finish);
  }

  ref(): void {
    this.isReferenced = true;
  }

  unref(): void {
    this.isReferenced = false;
  }

  getAsyncId(): number {
    return this.scope.asyncId();
  }

  /** Runs `action` in a later turn, unless the handle is closed by then. */
  protected later(action: () => void, delayMs = 0): void {
    this.process.afterUnref(delayMs, () => this.isClosed || this.scope.runInAsyncScope(action));
  }
}

/** Fails the run unless `handle` is absent or belongs to `process`. */
export function checkOwner(process: ProgramProcess, handle: unknown, call: string): void {
  const owner = handle instanceof SocketHandle ? handle.process : undefined;
  if (!handle || owner === process) return;
  const whose = owner ? `another process, on ${owner.host.name}` : "code outside the simulation";
  throw process.escape(`${call} was called on a socket that belongs to ${whose}`);
}

/** Returns the private symbol with the given description among the keys of `object`. */
export function symbolOf(object: object, description: string): symbol {
  const symbol = Object.getOwnPropertySymbols(object).find((it) => it.description === description);
  if (symbol === undefined) throw new Error(`cannot find the symbol ${description}`);
  return symbol;
}

export function privateBinding(name: string): unknown {
  return (process as unknown as { binding(name: string): unknown }).binding(name);
}

/**
 * Returns a descriptor for synchronous reads and writes on the real `stdin` of a child process,
 * which is a socket. It is -1 once the stream has closed.
 */
export function blockingDescriptorOf(stdin: object): number {
  const { _handle } = stdin as { _handle: { fd: number; setBlocking(on: boolean): void } | null };
  if (_handle !== null && !BLOCKING_HANDLES.has(_handle)) {
    _handle.setBlocking(true);
    BLOCKING_HANDLES.add(_handle);
  }
  return _handle?.fd ?? -1;
}

/** Creates the set of addresses to which a process has connected without TLS. */
function createPlainTargets(): Set<string> {
  return new Set();
}

function targetOf(options: object | undefined): string {
  const { host, port } = Object(options) as Partial<net.TcpNetConnectOpts>;
  return `${host}:${port}`;
}

class ServerHandle extends SocketHandle {
  readonly type = "TCPServerWrap";
  onconnection?: (status: number, client: StreamHandle) => void;
  readonly #binding: StreamBinding;
  readonly #address: { readonly ip: string; port: number };
  readonly #flags: number;
  #stop: Cancel | undefined;

  constructor(
    process: ProgramProcess,
    binding: StreamBinding,
    ip: string,
    port: number,
    flags: number,
  ) {
    super(process);
    [this.#binding, this.#address, this.#flags] = [binding, { ip, port }, flags];
  }

  hasRef(): boolean {
    return this.isReferenced;
  }

  listen(backlog: number): number {
    const { process } = this;
    const ip = bindingOf(process, this.#address.ip, (this.#flags & IPV6_ONLY) !== 0);
    if (ip === undefined) return errnoOf("EADDRNOTAVAIL");
    const port = process.host.tcp.choosePort(ip, this.#address.port);
    if (port === undefined) return errnoOf("EADDRINUSE");
    this.#address.port = port;
    const accept = (): void => {
      const client = new StreamHandle(process, this.#binding);
      client.attach(listener.queue.shift()!, this.#address.ip.includes(":"));
      this.scope.runInAsyncScope(() => this.onconnection!(0, client));
    };
    // As in Node.js, an accepted socket does not inherit the async context of its server.
    const onReady = (): void => void process.afterUnref(0, () => this.isClosed || accept());
    const listener: TcpListener = { ip, port, backlog, queue: [], onReady };
    if (!process.hasExited) this.#stop = process.host.tcp.listen(listener);
    process.note(`listens on port ${port}`);
    process.hasListened = true;
    return 0;
  }

  getsockname(out: object): number {
    const { ip, port } = this.#address;
    Object.assign(out, socketName(ip, port, ip.includes(":")));
    return 0;
  }

  protected dispose(): void {
    this.#stop?.();
  }
}

class StreamHandle extends SocketHandle {
  readonly type = "TCPSocketWrap";
  bytesRead = 0;
  bytesWritten = 0;
  onread?: (buffer?: ArrayBufferLike) => Uint8Array | undefined;
  readonly #binding: StreamBinding;
  #connection: TcpConnection | undefined;
  #local = { ip: "0.0.0.0", port: 0 };
  #isIpv6 = false;
  #isReading = false;
  #isPolling = false;
  #connectRequest: HandleRequest | undefined;
  /** The part of a write that did not fit into the send buffer. */
  #blocked: { bytes: Uint8Array; done: WriteCallback; socket: NetInternals } | undefined;
  #userBuffer: Uint8Array | undefined;
  #keepAlive: RetryPolicy | undefined;
  /** Present if this end opened the connection. */
  #requests: RequestTracker | undefined;

  constructor(process: ProgramProcess, binding: StreamBinding) {
    super(process);
    this.#binding = binding;
  }

  get writeQueueSize(): number {
    return this.#blocked?.bytes.length ?? 0;
  }

  /** As in libuv, a pending request keeps the process alive even after `unref`. */
  hasRef(): boolean {
    return Boolean(this.#connectRequest ?? this.#blocked) || (this.isReferenced && this.#isReading);
  }

  attach(connection: TcpConnection, isIpv6: boolean): void {
    [this.#connection, this.#local, this.#isIpv6] = [connection, connection.local, isIpv6];
    connection.onReady = () => this.#schedulePoll();
    connection.setKeepAlive(this.#keepAlive);
  }

  bind(given: string, requestedPort = 0): number {
    const ip = bindingOf(this.process, given, false);
    if (ip === undefined) return errnoOf("EADDRNOTAVAIL");
    const port = this.process.host.tcp.choosePort(ip, requestedPort);
    if (port === undefined) return errnoOf("EADDRINUSE");
    this.#local = { ip, port };
    return 0;
  }

  bind6(ip: string, port?: number): number {
    return this.bind(ip, port);
  }

  connect(request: HandleRequest, given: string, port: number): number {
    const { process } = this;
    if (process.hasExited) return 0;
    if (this.#connection) return errnoOf(this.#connectRequest ? "EALREADY" : "EISCONN");
    const remote = { ip: destinationOf(process, "net.connect", given), port };
    const ip = sourceOf(process, this.#local.ip, remote.ip);
    if (ip === undefined) return errnoOf("EINVAL");
    const local = { ip, port: this.#local.port || process.host.tcp.choosePort(ip, 0)! };
    process.note(`connects to ${hostNameOf(process, remote.ip)}:${port}`);
    process.run.evidence.recordActivity(process);
    this.#requests = new RequestTracker(process.run.evidence, process);
    this.#connectRequest = request;
    this.attach(process.host.tcp.connect(local, remote), given.includes(":"));
    return 0;
  }

  connect6(request: HandleRequest, ip: string, port: number): number {
    return this.connect(request, ip, port);
  }

  write(bytes: Uint8Array, done: WriteCallback, socket: NetInternals): void {
    const { process } = this;
    process.exposeWrite("network");
    if (process.hasExited) return;
    process.run.evidence.recordActivity(process);
    this.#requests?.onSend(bytes);
    this.bytesWritten += bytes.length;
    this.#blocked = { bytes, done, socket };
    if (!this.#continueWrite()) this.#blocked.done = AsyncResource.bind(done);
    process.exposeWrite("network");
  }

  readStart(): number {
    this.#isReading = true;
    this.#schedulePoll();
    return 0;
  }

  readStop(): number {
    this.#isReading = false;
    return 0;
  }

  useUserBuffer(buffer: Uint8Array): void {
    this.#userBuffer = buffer;
  }

  shutdown(request: HandleRequest): number {
    if (!this.process.hasExited) this.#connection?.shutdown();
    const scope = new AsyncResource("SimulatedShutdown");
    this.process.after(0, () => scope.runInAsyncScope(() => request.oncomplete!(0)));
    return 0;
  }

  reset(done: () => void): number {
    if (!this.process.hasExited) this.#connection?.reset();
    this.close(done);
    return 0;
  }

  override close(done?: () => void): void {
    const blocked = this.#blocked;
    this.#blocked = undefined;
    if (blocked) this.process.after(0, () => blocked.done(writeError("ECANCELED")));
    super.close(done);
  }

  /** The defaults are those that libuv sets. */
  setKeepAlive(isOn: boolean, delayS: number, intervalS?: number, count?: number): number {
    const intervalMs = 1000 * (intervalS || 1);
    const policy = { firstMs: 1000 * delayS, intervalMs, retries: count || 10 };
    this.#keepAlive = isOn ? (delayS > 0 ? policy : SYSTEM_KEEP_ALIVE) : undefined;
    this.#connection?.setKeepAlive(this.#keepAlive);
    return 0;
  }

  getsockname(out: object): number {
    Object.assign(out, socketName(this.#local.ip, this.#local.port, this.#isIpv6));
    return 0;
  }

  getpeername(out: object): number {
    if (this.#connection === undefined) return errnoOf("ENOTCONN");
    const { ip, port } = this.#connection.remote;
    Object.assign(out, socketName(ip, port, this.#isIpv6));
    return 0;
  }

  /** Moves the callbacks to the current async context, when an HTTP agent reuses the socket. */
  asyncReset(): void {
    if (currentProcess() === this.process) this.scope = new AsyncResource("SimulatedSocket");
  }

  getProviderType(): number {
    return 0;
  }

  protected dispose(): void {
    if (this.#connectRequest) this.#requests!.onConnectFailed("abandoned");
    this.#requests?.onClose();
    this.#connection?.close();
  }

  #schedulePoll(): void {
    const canRead = this.#isReading && this.#connection?.isReadable;
    if (this.#isPolling || !(this.#connectRequest || this.#blocked || canRead)) return;
    this.#isPolling = true;
    this.later(() => {
      this.#isPolling = false;
      // One callback per turn lets microtasks run in between.
      try {
        if (this.#finishConnect() || this.#continueWrite() || this.#read()) this.#schedulePoll();
      } catch (error) {
        // If a listener handles the error, the socket continues.
        this.#schedulePoll();
        throw error;
      }
    });
  }

  #finishConnect(): boolean {
    const request = this.#connectRequest;
    if (request === undefined || this.#connection!.state === "connecting") return false;
    this.#connectRequest = undefined;
    const error = this.#connection!.takeError();
    if (error) {
      this.#noteFailure("cannot connect to", error);
      this.#requests!.onConnectFailed(error);
    }
    request.oncomplete?.(error ? errnoOf(error) : 0, this, request, true, true);
    return true;
  }

  #continueWrite(): boolean {
    const blocked = this.#blocked;
    if (blocked === undefined) return false;
    let result: number | string;
    do {
      result = this.#connection?.write(blocked.bytes) ?? "EBADF";
      if (typeof result === "string" || result === 0) break;
      blocked.bytes = blocked.bytes.subarray(result);
      blocked.socket._unrefTimer();
    } while (blocked.bytes.length > 0);
    if (result === 0 && blocked.bytes.length > 0) return false;
    this.#blocked = undefined;
    if (typeof result === "string") this.#noteFailure("cannot write to", result);
    blocked.done(typeof result === "string" ? writeError(result) : undefined);
    return true;
  }

  #read(): boolean {
    if (!this.#isReading || !this.#connection?.isReadable) return false;
    const { streamBaseState, kReadBytesOrError, kArrayBufferOffset } = this.#binding;
    const result = this.#connection.read(this.#userBuffer?.length ?? READ_BYTES_MAX);
    if (typeof result === "string") {
      this.#isReading = false;
      if (result !== "EOF") this.#noteFailure("loses its connection to", result);
      streamBaseState[kReadBytesOrError] = errnoOf(result);
      this.onread!();
      return true;
    }
    this.process.run.evidence.recordActivity(this.process);
    // A client that listens sends no requests, so none of them can be required to succeed.
    if (this.#requests) this.#requests.onReceive(result);
    else this.process.run.evidence.hostsWithOtherTraffic.add(this.process.host.name);
    this.bytesRead += result.length;
    this.#userBuffer?.set(result);
    streamBaseState[kReadBytesOrError] = result.length;
    streamBaseState[kArrayBufferOffset] = 0;
    this.#userBuffer = this.onread!(new Uint8Array(result).buffer) ?? this.#userBuffer;
    return true;
  }

  #noteFailure(what: string, code: string): void {
    const remote = this.#connection?.remote;
    // A pool unreferences its idle connections, and no client is waiting for those.
    if (this.isReferenced) this.process.run.evidence.recordActivity(this.process);
    if (remote)
      this.process.note(`${what} ${hostNameOf(this.process, remote.ip)}:${remote.port}: ${code}`);
  }
}

function toBytes(chunk: Chunk, encoding: BufferEncoding): Uint8Array {
  return typeof chunk === "string" ? Buffer.from(chunk, encoding) : chunk;
}

function writeError(code: string): Error {
  return Object.assign(new Error(`write ${code}`), {
    errno: errnoOf(code),
    code,
    syscall: "write",
  });
}
