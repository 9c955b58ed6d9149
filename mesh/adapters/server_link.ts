/**
 * Carries the operations of a Socket.IO server to the other servers, and collects their replies.
 *
 * Each server announces itself with an ephemeral key instead of a heartbeat, so a request stops waiting
 * for a server as soon as the mesh finds that it has failed. A server that has missed a message closes
 * its clients' connections; see `gap_detector.ts`. If the sender dropped the message because of
 * congestion, only the clients to which it was addressed are affected; see `fair_sender.ts`.
 *
 * @module
 */
import { createHash, randomUUID } from "node:crypto";
import { inspect, types } from "node:util";
import type { Namespace, Socket } from "socket.io";
import type { BroadcastOptions, ClusterMessage } from "socket.io-adapter";
import * as socketIoAdapter from "socket.io-adapter";
import { type DroppedRecipient, type Mesh, MeshClosedError, type MeshMap } from "../mod.ts";
import { type DropNotice, FairSender } from "./fair_sender.ts";
import { GapDetector } from "./gap_detector.ts";
import { setImmediate } from "node:timers/promises";

const { MessageType } = socketIoAdapter;
type MessageType = socketIoAdapter.MessageType;

/** How long a new server keeps clients waiting for a peer that does not confirm its key. */
const ANNOUNCE_TIMEOUT_MS = 1000;

/** How long a closing server waits for the answers to a request. It is short, as it delays a shutdown. */
const CLOSING_TIMEOUT_MS = 2000;

export interface ServerLinkOptions {
  readonly name: string;
  readonly requestTimeoutMs: number;
  readonly onError: (error: Error) => void;
}

/** Part or all of one server's answer to a request. */
export interface LinkReply {
  readonly items?: readonly unknown[];
  /** Number of items in the whole answer. */
  readonly total?: number;
  /** Why the answer could not be sent. */
  readonly error?: string;
}

export interface RequestHandlers {
  readonly onItem: (item: unknown) => void;
  /** Called once for each server that has answered in full or is gone. */
  readonly onServerDone?: (itemCount: number) => void;
  readonly onEnd?: (error: Error | null) => void;
}

interface PendingRequest extends RequestHandlers {
  /** The servers that have yet to answer in full. */
  readonly waiting: Map<string, { received: number; total?: number }>;
  timer: NodeJS.Timeout;
  readonly ended: PromiseWithResolvers<void>;
}

/** A message of the cluster adapter, without its sender. */
export interface LinkMessage {
  readonly type: MessageType;
  readonly nsp: string;
  readonly data?: object;
}

/** The fields that all messages of a flow have in common. Their JSON is the name of the flow. */
interface Flow {
  readonly type: MessageType;
  readonly nsp: string;
  readonly rooms?: string[] | undefined;
  readonly except?: string[] | undefined;
  readonly isVolatile?: boolean | undefined;
  /** The name of a server-side event. */
  readonly event?: string;
}

/** The message that takes the place of dropped ones. */
interface NoticeMessage {
  readonly dropped: readonly [flow: string, requestIds: string[]][];
}

interface Receiver {
  readonly namespace: Namespace;
  readonly receive: (message: ClusterMessage) => void;
}

/** One server's connection to the others, which all its namespaces share. */
export class ServerLink {
  /** Receives the messages of each open namespace. */
  readonly receivers = new Map<string, Receiver>();
  isOpen = true;
  readonly #mesh: Mesh;
  readonly #settings: ServerLinkOptions;
  readonly #topic: string;
  /** This server's ID: a random part, a colon and the mesh member's ID. */
  readonly #id: string;
  /** Has an ephemeral key for each server's ID. */
  readonly #servers: MeshMap<true>;
  readonly #requests = new Map<string, PendingRequest>();
  readonly #cancelMessages: () => void;
  /** The subscriptions that requests need. A closed server has them only while it has requests. */
  readonly #replyCancels: (() => void)[] = [];
  /** Resolves once the other members know this server, and so wait for its replies. */
  readonly #announced: Promise<unknown>;
  readonly #gaps: GapDetector;
  readonly #sender: FairSender;

  constructor(mesh: Mesh, settings: ServerLinkOptions) {
    this.#mesh = mesh;
    this.#settings = settings;
    this.#topic = `socket.io:${settings.name}`;
    this.#id = `${randomUUID()}:${mesh.id}`;
    this.#servers = mesh.map(this.#topic);
    this.#sender = new FairSender(mesh, (member, notice) => this.#sendNotice(member, notice));
    this.#cancelMessages = this.#subscribe(
      this.#topic,
      (uid, body: ClusterMessage | NoticeMessage) =>
        "dropped" in body ? this.#onNotice(uid, body) : this.#onMessage({ ...body, uid }),
    );
    this.#servers.set(this.#id, true, { ephemeral: true });
    const signal = AbortSignal.timeout(ANNOUNCE_TIMEOUT_MS);
    this.#announced = Promise.allSettled([mesh.replicated({ signal })]);
    this.#gaps = new GapDetector(mesh, {
      name: `socket.io-counts:${settings.name}`,
      id: this.#id,
      otherServers: () => this.otherServers(),
      memberOf,
      beforeReply: (member) => this.#sender.flush(member),
      onGap: (cause) =>
        this.#closeConnections(
          [...this.receivers.values()].flatMap(({ namespace }) => [...namespace.sockets.values()]),
          cause === "closed"
            ? "the mesh is closed"
            : `messages from ${memberOf(cause.server)} may have been lost`,
        ),
      onError: settings.onError,
    });
  }

  /** Calls `admit` once a new client would receive all later messages, which is never if the mesh is closed. */
  async whenReady(admit: () => void): Promise<void> {
    await this.#announced;
    await this.#gaps.ready;
    if (!this.#mesh.isClosed) admit();
  }

  get isShuttingDown(): boolean {
    return !this.isOpen || this.#mesh.isClosed;
  }

  reportIncomplete(cause: Error): void {
    const message = `fetchSockets() may lack the sockets of other servers: ${cause.message}`;
    this.#settings.onError(new Error(message, { cause }));
  }

  otherServers(): string[] {
    return [...this.#servers.entries()].map(([id]) => id).filter((id) => id !== this.#id);
  }

  /** Sends a message to all servers. If that fails, reports the error and returns it. */
  publish(message: LinkMessage, requestId?: string): Error | undefined {
    return this.#send(message, (json) => {
      const countBefore = this.#gaps.sentCount;
      // Count the message first, because a listener in this process may send the next one at once.
      const count = mayBeLost(message) ? undefined : ++this.#gaps.sentCount;
      const frame = this.#frame(json, countBefore);
      const flow = (): string => flowOf(message);
      try {
        return this.#sender.send({ topic: this.#topic, frame, flow, count, requestId });
      } catch (error) {
        // One oversized message must not disconnect the clients of all servers.
        this.#gaps.sentCount = countBefore;
        throw error;
      }
    });
  }

  reply(to: string, requestId: string, reply: LinkReply): void {
    const flow = (): string => requestId.slice(requestId.indexOf(":"));
    const send = (json: string): readonly DroppedRecipient[] =>
      this.#sender.send({ topic: to, frame: this.#frame(json), flow }, memberOf(to));
    const error = this.#send({ requestId, ...reply }, send);
    // The requester need not wait for an answer that is too large or cannot be encoded.
    if (error?.cause && !(error.cause instanceof MeshClosedError))
      this.#send({ requestId, error: error.message }, send);
  }

  request(
    message: LinkMessage,
    handlers: RequestHandlers,
    timeoutMs = this.#settings.requestTimeoutMs,
  ): void {
    if (this.#mesh.isClosed) return handlers.onEnd?.(new Error("the mesh is closed"));
    this.#listenForReplies();
    // The hash lets other servers treat the replies to one flow as a flow too.
    const flowHash = createHash("sha256").update(flowOf(message)).digest("base64").slice(0, 12);
    const requestId = `${randomUUID()}:${flowHash}`;
    const waiting = new Map(this.otherServers().map((id) => [id, { received: 0 }]));
    const timer = setTimeout(() => {
      const members = [...waiting.keys()].map(memberOf).join(", ");
      this.#end(requestId, new Error(`timeout reached: no complete response from ${members}`));
    }, timeoutMs);
    this.#requests.set(requestId, { ...handlers, waiting, timer, ended: Promise.withResolvers() });
    if (!this.isOpen) this.#endSoon(requestId);
    const error = this.publish({ ...message, data: { ...message.data, requestId } }, requestId);
    // A broadcast that only some servers miss still collects the acknowledgments of the others.
    const hasFailed = message.type === MessageType.BROADCAST ? error?.cause : error;
    if (hasFailed || waiting.size === 0) this.#end(requestId, error ?? null);
  }

  close(): void {
    this.isOpen = false;
    this.#cancelMessages();
    this.#sender.flushAll();
    this.#gaps.close();
    for (const id of this.#requests.keys()) this.#endSoon(id);
    this.#releaseIfIdle();
    // The peers of a closed mesh have dropped its ephemeral keys.
    if (!this.#mesh.isClosed) this.#servers.delete(this.#id);
  }

  /** Waits for the pending requests, and for a while also for those that their callers make next. */
  async requestsEnded(): Promise<void> {
    const endMs = performance.now() + CLOSING_TIMEOUT_MS;
    while (this.#requests.size > 0 && performance.now() < endMs) {
      await Promise.all(this.#requests.values().map(({ ended }) => ended.promise));
      await setImmediate();
    }
  }

  #listenForReplies(): void {
    if (this.#replyCancels.length > 0) return;
    this.#replyCancels.push(
      this.#subscribe(this.#id, (from, body) => this.#onReply(from, body)),
      this.#servers.onChange(({ key, value }) => {
        if (value === undefined) for (const id of this.#requests.keys()) this.#stopWaiting(id, key);
      }),
    );
  }

  #releaseIfIdle(): void {
    if (this.isOpen || this.#requests.size > 0) return;
    for (const cancel of this.#replyCancels.splice(0)) cancel();
  }

  /** Gives a request of a closing server a short time for its answers, if any can still arrive. */
  #endSoon(requestId: string): void {
    const request = this.#requests.get(requestId)!;
    const end = (): void => this.#end(requestId, new Error("the Socket.IO server is closed"));
    if (this.#mesh.isClosed) return end();
    clearTimeout(request.timer);
    request.timer = setTimeout(end, CLOSING_TIMEOUT_MS);
  }

  /** Closes the transports. Unlike after `socket.disconnect()`, the clients then reconnect by themselves. */
  #closeConnections(sockets: readonly Socket[], reason: string): void {
    const open = new Set(
      sockets.map(({ conn }) => conn).filter((conn) => conn.readyState === "open"),
    );
    if (open.size === 0) return;
    for (const conn of open) conn.close();
    const connections = `${open.size} Socket.IO connection${open.size === 1 ? "" : "s"}`;
    this.#settings.onError(new Error(`closed ${connections}: ${reason}`));
  }

  #onMessage(message: ClusterMessage & { data?: { requestId?: string } }): void {
    const receiver = this.receivers.get(message.nsp);
    const requestId = message.data?.requestId;
    if (receiver) receiver.receive(message);
    else if (requestId) this.reply(message.uid, requestId, { total: 0 });
  }

  #sendNotice(member: string, { countBefore, countAfter, flows }: DropNotice): void {
    this.#send({ dropped: [...flows] } satisfies NoticeMessage, (json) => {
      this.#mesh.send(member, this.#topic, this.#frame(json, countBefore, countAfter));
      // The dropped messages have been reported. If the notice is lost too, the peer detects a gap.
      return [];
    });
  }

  #onNotice(from: string, { dropped }: NoticeMessage): void {
    const reason = `the link from ${memberOf(from)} is congested`;
    for (const [name, requestIds] of dropped) {
      const flow = JSON.parse(name) as Flow;
      const namespace = this.receivers.get(flow.nsp)?.namespace;
      if (flow.type === MessageType.SERVER_SIDE_EMIT) {
        const error = new Error(`missed the server-side event ${inspect(flow.event)}: ${reason}`);
        if (namespace) this.#settings.onError(error);
        continue;
      }
      const sockets = namespace ? audienceOf(flow, namespace) : [];
      this.#closeConnections(sockets, reason);
      // A broadcast that had no recipient here can still succeed.
      if (sockets.length === 0) for (const id of requestIds) this.reply(from, id, { total: 0 });
    }
  }

  #onReply(
    from: string,
    { requestId, items = [], total, error }: LinkReply & { requestId: string },
  ) {
    const request = this.#requests.get(requestId);
    const progress = request?.waiting.get(from);
    if (!request || !progress) return;
    if (error) return this.#end(requestId, new Error(`${memberOf(from)} failed: ${error}`));
    progress.received += items.length;
    if (total !== undefined) progress.total = total;
    for (const item of items) request.onItem(item);
    if (progress.received === progress.total) this.#stopWaiting(requestId, from);
  }

  #stopWaiting(requestId: string, server: string): void {
    const request = this.#requests.get(requestId);
    const progress = request?.waiting.get(server);
    if (!request || !progress) return;
    request.waiting.delete(server);
    if (request.waiting.size === 0) this.#end(requestId, null);
    request.onServerDone?.(progress.received);
  }

  #end(requestId: string, error: Error | null): void {
    const request = this.#requests.get(requestId);
    this.#requests.delete(requestId);
    clearTimeout(request?.timer);
    this.#releaseIfIdle();
    request?.onEnd?.(error);
    request?.ended.resolve();
  }

  /** Prepends the counts of sent messages before and after this one, and this server's ID. */
  #frame(
    json: string,
    countBefore = this.#gaps.sentCount,
    countAfter = this.#gaps.sentCount,
  ): Uint8Array {
    return Buffer.from(`${countBefore} ${countAfter} ${this.#id}\0${json}`);
  }

  #send(body: object, send: (json: string) => readonly DroppedRecipient[]): Error | undefined {
    let error: Error;
    try {
      const dropped = send(JSON.stringify(body, replace));
      // Members that run no server do not miss the message.
      const missed = dropped.filter(({ id }) => this.otherServers().map(memberOf).includes(id));
      if (missed.length === 0) return undefined;
      const recipients = missed.map(({ id, reason }) => `${id} (${reason})`).join(", ");
      error = new Error(`cannot send a Socket.IO message to ${recipients}`);
    } catch (cause) {
      error = new Error(`cannot send a Socket.IO message: ${(cause as Error).message}`, { cause });
    }
    this.#settings.onError(error);
    return error;
  }

  #subscribe(topic: string, listener: (from: string, body: never) => void): () => void {
    return this.#mesh.subscribe<Uint8Array>(topic, ({ value }) => {
      const bytes = Buffer.from(value.buffer, value.byteOffset, value.length);
      const end = bytes.lastIndexOf(0);
      const [countBefore, countAfter, ...id] = bytes.toString("utf8", 0, end).split(" ");
      const from = id.join(" ");
      if (from === this.#id) return;
      if (this.isOpen) this.#gaps.onMessage(from, Number(countBefore), Number(countAfter));
      let body: unknown;
      try {
        body = JSON.parse(bytes.toString("utf8", end + 1), revive);
      } catch (cause) {
        const reason = `cannot read a Socket.IO message: ${(cause as Error).message}`;
        return this.#settings.onError(new Error(reason, { cause }));
      }
      listener(from, body as never);
    });
  }
}

/** Returns whether clients can do without a message, so that its loss is not a gap. */
function mayBeLost({ type, data }: LinkMessage): boolean {
  if (type !== MessageType.BROADCAST) return type === MessageType.FETCH_SOCKETS;
  return (data as { opts: BroadcastOptions }).opts.flags?.volatile === true;
}

function flowOf({ type, nsp, data }: LinkMessage): string {
  const { opts, packet } = data as {
    opts?: Pick<Flow, "rooms" | "except"> & Pick<BroadcastOptions, "flags">;
    packet: unknown[];
  };
  const flow: Flow = opts
    ? { type, nsp, rooms: opts.rooms, except: opts.except, isVolatile: opts.flags?.volatile }
    : { type, nsp, event: String(packet[0]) };
  return JSON.stringify(flow);
}

/** Returns the local sockets to which a flow is addressed. `fetchSockets()` would find them too late. */
function audienceOf({ rooms = [], except = [] }: Flow, { adapter, sockets }: Namespace): Socket[] {
  const idsIn = (names: string[]): string[] =>
    names.flatMap((name) => [...(adapter.rooms.get(name) ?? [])]);
  const excluded = new Set(idsIn(except));
  const ids = rooms.length > 0 ? idsIn(rooms) : [...sockets.keys()];
  return ids.filter((id) => !excluded.has(id)).flatMap((id) => sockets.get(id) ?? []);
}

function memberOf(serverId: string): string {
  return serverId.slice(serverId.indexOf(":") + 1);
}

/** Encodes the values that JSON would lose as strings: a NUL character, a tag and the content. */
function replace(this: Record<string, unknown>, key: string, value: unknown): unknown {
  // `value` is the result of toJSON(), which both Date and Buffer have.
  const original = this[key];
  if (types.isDate(original)) return `\0d${original.getTime()}`;
  const binary = ArrayBuffer.isView(original) ? original : value;
  if (ArrayBuffer.isView(binary))
    return `\0b${Buffer.from(binary.buffer, binary.byteOffset, binary.byteLength).toString("base64")}`;
  if (types.isArrayBuffer(value)) return `\0b${Buffer.from(value).toString("base64")}`;
  if (value === undefined && Array.isArray(this)) return "\0u";
  return typeof value === "string" && value.startsWith("\0") ? `\0s${value}` : value;
}

function revive(_key: string, value: unknown): unknown {
  if (typeof value !== "string" || !value.startsWith("\0")) return value;
  const tag = value[1];
  const content = value.slice(2);
  if (tag === "d") return new Date(Number(content));
  if (tag === "b") return Buffer.from(content, "base64");
  return tag === "s" ? content : undefined;
}
