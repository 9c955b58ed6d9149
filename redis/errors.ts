/**
 * Classifies and explains Redis errors by their origin. Every error reply and every failure of a
 * connection is an outage, which is worth retrying, except for a few known rejections (such as a wrong
 * password or a full server) that need operator action. An error of any other origin is not Redis's.
 *
 * A proxy can refuse any part of a pipeline, so writes that a retry must not repeat share one
 * script.
 *
 * @module
 */
import { connect } from "node:net";

import { isProgramError } from "../lib/errors.ts";
import { UserError } from "../lib/platform/user_error.ts";
import { DeadlineExceededError, sleep } from "../lib/platform/deadline.ts";
import { printable } from "../ui/terminal/printable.ts";

/** The oldest Redis version that supports `XTRIM MINID` and exclusive stream ranges. */
export const REDIS_VERSION_MIN = "6.2";

/**
 * Thrown when Redis is reachable but rejects the client, for example because of a wrong password.
 * Retrying does not help.
 */
export class RedisRejectedError extends UserError {}

/** Thrown when the server is too old, or is not Redis. */
export class UnsupportedServerError extends RedisRejectedError {}

/** Thrown when the address leads to a replica, which can be temporary during a failover. */
export class ReadOnlyReplicaError extends RedisRejectedError {}

/** Thrown when a server that is known to exist is frozen or restarting, or gives an unknown error reply. */
export class RedisStalledError extends UserError {}

/** Thrown when a server is examined: it is not a suitable Redis, not usable yet, or silent. */
export class ProbeError extends Error {
  readonly kind: "unsupported" | "unusable" | "silent";

  constructor(kind: ProbeError["kind"], message: string) {
    super(message);
    this.kind = kind;
  }
}

/** Thrown when a wait for an unavailable Redis has been given up, or Redis has lost the data in question. */
export class RedisUnavailableError extends UserError {}

/**
 * How long a step that a run depends on waits for an unavailable Redis. It covers a failover, the
 * fork of a large server or the migration of a virtual machine.
 */
export const OUTAGE_MS_MAX = 30_000;

const OUTAGE_RETRY_MS = 100;

/** Longest part of a reply that a message quotes. A reply with a link to its documentation fits. */
const QUOTE_CHARACTERS_MAX = 300;

/**
 * The errors that a client has reported for its connection. Each maps to the reply with which the
 * server refused that connection, if it did. They are marked instead of wrapped, because ioredis and
 * BullMQ pass them on and inspect them.
 */
const connectionErrors = new WeakMap<Error, Error | undefined>();

/** Patterns that match the replies after which a retry does not help, each with an explanation. */
const REJECTIONS: readonly (readonly [RegExp, string])[] = [
  [
    /^NOAUTH/,
    "a password is required; set HEARSAY_REDIS_PASSWORD or use redis://user:password@host:port",
  ],
  [/^WRONGPASS|invalid password/, "invalid user name or password"],
  [/max number of clients/, "the connection limit (maxclients) has been reached"],
  [/^OOM/, "out of memory (maxmemory)"],
  [/^READONLY/, "the server is a read-only replica; use its primary"],
  [/^MISCONF/, "writes are disabled because the server cannot persist to disk"],
  [/^NOREPLICAS/, "writes are disabled because too few replicas are connected"],
  [/^DENIED/, "the server is in protected mode; give it a password or connect over loopback"],
  [/^WRONGTYPE/, "another client has overwritten one of hearsay's keys (WRONGTYPE)"],
  [/SELECT is not allowed in cluster mode/, "Redis Cluster has only database 0"],
  [/DB index is out of range/, "the database number is out of range"],
];

/** Explanations of TLS errors, matched by code or message. */
const TLS_FAILURES: readonly (readonly [RegExp, string])[] = [
  [
    /SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY)/,
    "the certificate is not signed by a trusted authority; set HEARSAY_REDIS_CA to the CA file",
  ],
  [/ALTNAME_INVALID/, "the certificate does not match the host name"],
  [/CERT_HAS_EXPIRED/, "the certificate has expired"],
  [/WRONG_VERSION_NUMBER|PACKET_LENGTH/, "the server does not use TLS on this port; use redis://"],
  [
    /ALERT_(CERTIFICATE_REQUIRED|HANDSHAKE_FAILURE|BAD_CERTIFICATE)|ALERT_UNKNOWN_CA/,
    "a client certificate is required; set HEARSAY_REDIS_CERT and HEARSAY_REDIS_KEY",
  ],
];

const NETWORK_FAILURES: Readonly<Record<string, string>> = {
  ECONNREFUSED: "connection refused",
  ECONNRESET: "the connection was reset",
  EPIPE: "the connection was reset",
  EHOSTUNREACH: "no route to host",
  ENETUNREACH: "network is unreachable",
  ENOTFOUND: "no such host",
  EAI_AGAIN: "temporary failure in name resolution",
  ETIMEDOUT: "connection timed out",
};

/** How long to wait for the server to explain why it is rejecting a connection. */
const BANNER_TIMEOUT_MS = 500;

const NOT_RESPONDING = "Redis is not responding";

const REQUIRED = `Redis >= ${REDIS_VERSION_MIN} is required`;

/** Checks whether `error` is an error reply of the server, or of a proxy in front of it. */
export function isReply(error: unknown): error is Error {
  return error instanceof Error && error.name === "ReplyError";
}

/**
 * Records that `error` comes from a client's connection, unless it is a program error, and returns it.
 *
 * @param refusal The reply that keeps the client from connecting, if there is one.
 */
export function markConnectionError(error: Error, refusal?: Error): Error {
  if (!isProgramError(error) && !connectionErrors.has(error)) connectionErrors.set(error, refusal);
  return error;
}

/** Returns the advice for a known rejection, or `undefined` for any other error. */
export function rejectionReason(error: unknown): string | undefined {
  const reply = replyOf(error);
  return reply && explainRejection(reply.message);
}

/** Explains or quotes an error reply. Returns `undefined` for any other error. */
export function replyReason(error: unknown): string | undefined {
  const reply = replyOf(error);
  return (
    reply && (explainRejection(reply.message) ?? `the server replied "${quote(reply.message)}"`)
  );
}

/** Returns one line for the user if `error` is a reply or comes from a connection, or else `undefined`. */
export function redisProblem(error: unknown): string | undefined {
  if (!isReply(error) && !isConnectionError(error)) return undefined;
  const reason = replyReason(error) ?? replyReason(connectionErrors.get(error));
  if (reason !== undefined) return `cannot use Redis: ${reason}`;
  // The messages of the operating system help, whereas those of ioredis describe its internals.
  return "code" in error ? `${NOT_RESPONDING}: ${error.message}` : NOT_RESPONDING;
}

/** Returns the text to show to the user for an error that may come from a Redis command. */
export function explainError(error: unknown): string {
  return redisProblem(error) ?? (error instanceof Error ? error.message : String(error));
}

/** Checks whether a command failed because another client has overwritten its key with another type. */
export function isWrongType(error: unknown): boolean {
  return replyOf(error)?.message.includes("WRONGTYPE") === true;
}

/** Checks whether a command was unknown to the server or denied by its ACL. */
export function isForbidden(error: unknown): error is Error {
  return error instanceof Error && /^NOPERM|unknown command/i.test(error.message);
}

/** Checks whether a command failed, directly or in a script, because the server became a replica. */
export function isDemotion(error: Error): boolean {
  return /(^|-)(READONLY|MASTERDOWN|UNBLOCKED) /.test(error.message);
}

/**
 * Handles the error of a step that a loop repeats, or that the run can do without. It ignores only
 * what the coordinator detects and reports by itself: Redis does not answer, replies with an error, or
 * no longer has the attempt.
 *
 * @throws Any other `error`, such as a TypeError.
 */
export function ignoreOutage(error: unknown): undefined {
  const isKnown = [RedisUnavailableError, RedisRejectedError, DeadlineExceededError].some(
    (type) => error instanceof type,
  );
  if (!isKnown && !isReply(error) && !isOutage(error)) throw error;
}

/**
 * Like {@linkcode ignoreOutage}, but also ignores a key that another client has overwritten with
 * an invalid value. Use it where such a key costs only a message or a part of a view.
 */
export function ignoreUnusableKey(error: unknown): undefined {
  if (!(error instanceof UserError)) ignoreOutage(error);
}

export interface OutageOptions {
  /** Ends the wait early. A step is still tried once if the signal is already aborted. */
  readonly signal?: AbortSignal;
  /** Receives a message for the user when the wait begins. */
  readonly onWait?: (message: string) => void;
}

/**
 * Repeats `step` while Redis is unavailable. Each call has its own {@linkcode OUTAGE_MS_MAX}, so a
 * sequence of steps fails only if it stops making progress.
 *
 * @param step Must be idempotent, because Redis may still execute a command that has timed out.
 * @throws UserError if the outage lasts, the wait is canceled or Redis rejects a command. Any other
 *   error of `step` is thrown at once.
 */
export async function outlastOutage<T>(
  step: () => Promise<T>,
  { signal, onWait }: OutageOptions = {},
): Promise<T> {
  let endMs: number | undefined;
  for (;;) {
    try {
      return await step();
    } catch (error) {
      if (!isOutage(error)) {
        throw isReply(error) ? new RedisRejectedError(explainError(error)) : error;
      }
      if (signal?.aborted || performance.now() >= (endMs ?? Infinity))
        throw new RedisUnavailableError(explainError(error));
      if (endMs === undefined)
        onWait?.(
          `${isReply(error) ? explainError(error) : NOT_RESPONDING}; waiting up to ${OUTAGE_MS_MAX / 1000} s`,
        );
      endMs ??= performance.now() + OUTAGE_MS_MAX;
      await sleep(OUTAGE_RETRY_MS);
    }
  }
}

/** Converts a connection or probe failure to a one-line user-facing error. */
export async function explainFailure(
  redactedUrl: string,
  address: { readonly host: string; readonly port: number; readonly tls?: unknown },
  error: Error,
): Promise<UserError> {
  const { code = "" } = error as NodeJS.ErrnoException;
  const [message = ""] = error.message.split("\n", 1);
  const closedByPeer = /^(ECONNRESET|EPIPE)$/.test(code) || message === "Connection is closed.";
  const banner = closedByPeer && !address.tls ? await readBanner(address) : "";
  const rejection =
    explainRejection(error.message) ??
    explainRejection(banner) ??
    TLS_FAILURES.find(([pattern]) => pattern.test(`${code} ${message}`))?.[1];
  const Rejection = isDemotion(error) ? ReadOnlyReplicaError : RedisRejectedError;
  if (rejection !== undefined)
    return new Rejection(`cannot use Redis at ${redactedUrl}: ${rejection}`);
  const reply = replyReason(error);
  if (reply !== undefined)
    return new RedisStalledError(`cannot use Redis at ${redactedUrl}: ${reply}`);
  const kind = error instanceof ProbeError ? error.kind : undefined;
  if (kind === "unsupported") {
    return new UnsupportedServerError(
      `cannot use Redis at ${redactedUrl}: ${message}; ${REQUIRED}`,
    );
  }
  if (kind === "unusable") return new UserError(`cannot use Redis at ${redactedUrl}: ${message}`);
  // The ioredis parser throws these errors when the peer is, for example, a web or mail server.
  if (/^(Unknown RESP|Protocol error)/.test(message)) {
    return new UserError(
      `cannot use Redis at ${redactedUrl}: the server does not speak the Redis protocol; ${REQUIRED}`,
    );
  }
  const reason = NETWORK_FAILURES[code] ?? (message || code);
  const timedOut = kind === "silent";
  let hint = "";
  if (closedByPeer) {
    const mayRequireTls = !address.tls && banner === "";
    hint = mayRequireTls
      ? " (if the server requires TLS, use rediss://)"
      : " (the server may have reached its connection limit, maxclients)";
  }
  if (timedOut && address.tls) hint = " (if the server does not use TLS, use redis://)";
  return new UserError(`cannot reach Redis at ${redactedUrl}: ${reason}${hint}; ${REQUIRED}`);
}

/** Checks whether `error` means that a Redis that was reachable may only be unavailable for the moment. */
function isOutage(error: unknown): boolean {
  const reply = replyOf(error);
  if (reply !== undefined) return isDemotion(reply) || rejectionReason(reply) === undefined;
  return error instanceof RedisStalledError || isConnectionError(error);
}

function isConnectionError(error: unknown): error is Error {
  // BullMQ has its own error for a client that was closed before it became ready.
  return (
    error instanceof Error &&
    (connectionErrors.has(error) || error.name === "ConnectionClosedError")
  );
}

/** Returns the reply that explains `error`. A failed transaction carries those of its commands. */
function replyOf(error: unknown): Error | undefined {
  if (!isReply(error)) return undefined;
  return (error as { previousErrors?: unknown[] }).previousErrors?.find(isReply) ?? error;
}

function explainRejection(reply: string): string | undefined {
  const [line = ""] = reply.split("\n", 1);
  if (/^NOPERM|ACL failure in script/.test(line)) return `missing ACL permission: ${quote(line)}`;
  // Redis 6.2 puts the position in the script before the error of a command.
  const cause = line.replace(/^ERR Error running script.*?: -?(?=[A-Z]{3})/, "");
  return REJECTIONS.find(([pattern]) => pattern.test(cause))?.[1];
}

/** Makes a reply safe to display. The arguments that it may echo can be a password or the secret. */
function quote(reply: string): string {
  const text = reply.replace(/,? with args beginning with.*/s, "").trim();
  const ellipsis = text.length > QUOTE_CHARACTERS_MAX ? "…" : "";
  return printable(text.slice(0, QUOTE_CHARACTERS_MAX)) + ellipsis;
}

/**
 * Opens a connection and reads from it before sending anything. This captures the error that Redis
 * sends when it has reached its connection limit. A normal client writes first, so it sees only a
 * connection reset. If the server is silent, sends PING: any reply proves that TLS is not required.
 */
function readBanner({ host, port }: { host: string; port: number }): Promise<string> {
  const { promise, resolve } = Promise.withResolvers<string>();
  const socket = connect({ host, port, timeout: BANNER_TIMEOUT_MS });
  let received = "";
  socket.setEncoding("utf8").on("data", (text: string) => void (received += text));
  socket.on("timeout", () => {
    if (socket.connecting || socket.writableEnded) socket.destroy();
    else socket.end("PING\r\n");
  });
  socket.on("error", () => {});
  socket.on("close", () => resolve(received.replace(/^-/, "")));
  return promise;
}
