/**
 * Classifies and explains Redis errors. An outage is worth retrying, whereas a rejection (such as a
 * wrong password or a full server) needs operator action.
 *
 * @module
 */
import { connect } from "node:net";

import { isProgramError } from "../lib/errors.ts";
import { UserError } from "../lib/platform/user_error.ts";
import { DeadlineExceededError, sleep } from "../lib/platform/deadline.ts";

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

/** Thrown when a server that is known to exist does not answer, as a frozen or restarting one does. */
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

/** Errors of a connection that is silent or lost, and replies of a server that will recover. */
const OUTAGE =
  /timed out|timeout|not ready|not connected|isn't (writeable|ready)|max retries|Connection is closed|Command aborted|slots cache|startup nodes|redirections|sentinels are unreachable|cannot reach the Redis Cluster node|slots allocation group|socket disconnected|\bE(CONN|PIPE|TIMEDOUT|HOST|NET|NOTFOUND|AI_AGAIN|ADDRNOTAVAIL)|^(LOADING|BUSY|CLUSTERDOWN|TRYAGAIN|MOVED|ASK) /i;

/** The errors with which ioredis reports a lost or silent connection in terms of its own internals. */
const CLIENT_OUTAGE =
  /enableOfflineQueue|maxRetriesPerRequest|^(Command (timed out|aborted)|Socket timeout|Connection is closed\.|Failed to refresh slots cache|None of startup nodes|Too many Cluster redirections|All sentinels are unreachable)/;

/**
 * Patterns that match Redis error replies, each with an explanation for the user. The replies are
 * safe to display, because they never contain a password.
 */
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

const REQUIRED = `Redis >= ${REDIS_VERSION_MIN} is required`;

/**
 * Returns an explanation if `error` means that Redis rejected the client, or `undefined` for a
 * transient error such as an outage.
 */
export function rejectionReason(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined;
  const [line = ""] = error.message.split("\n", 1);
  if (/^NOPERM|ACL failure in script/.test(line)) return `missing ACL permission: ${line}`;
  // Redis 6.2 puts the position in the script before the error of a command.
  const reply = line.replace(/^ERR Error running script.*?: -/, "");
  return REJECTIONS.find(([pattern]) => pattern.test(reply))?.[1];
}

export const NOT_RESPONDING = "Redis is not responding";

/** Returns a message for the user if `error` is how ioredis reports an outage, or else `undefined`. */
export function outageReason(error: unknown): string | undefined {
  const isMatch = error instanceof Error && CLIENT_OUTAGE.test(error.message);
  return isMatch ? NOT_RESPONDING : undefined;
}

/** Returns the text to show to the user for an error that may come from a Redis command. */
export function explainError(error: unknown): string {
  return outageReason(error) ?? (error instanceof Error ? error.message : String(error));
}

/** Checks whether a command was unknown to the server or denied by its ACL. */
export function isForbidden(error: unknown): error is Error {
  return error instanceof Error && /^NOPERM|unknown command/i.test(error.message);
}

/** Checks whether a command failed, directly or in a script, because the server became a replica. */
export function isDemotion(error: Error): boolean {
  return /(^|-)(READONLY|MASTERDOWN|UNBLOCKED) /.test(error.message);
}

/** Checks whether `error` means that a Redis that was reachable is unavailable for the moment. */
function isOutage(error: unknown): error is Error {
  if (isProgramError(error)) return false;
  if (error instanceof UserError) return error instanceof RedisStalledError;
  return error instanceof Error && (OUTAGE.test(error.message) || isDemotion(error));
}

/**
 * Handles the error of a step that a loop repeats, or that the run can do without. It ignores only
 * what the coordinator detects and reports by itself: Redis does not answer, refuses service, or no
 * longer has the attempt.
 *
 * @throws Any other `error`, such as a TypeError.
 */
export function ignoreOutage(error: unknown): undefined {
  // A transaction fails with EXECABORT, and carries the errors of its commands.
  const [cause = error] = (error as { previousErrors?: unknown[] } | null)?.previousErrors ?? [];
  const isKnown = [RedisUnavailableError, RedisRejectedError, DeadlineExceededError].some(
    (type) => cause instanceof type,
  );
  if (!isKnown && !isOutage(cause) && rejectionReason(cause) === undefined) throw error;
}

/**
 * Like {@linkcode ignoreOutage}, but also ignores a key that another client has overwritten with
 * the wrong type or value. Use it where such a key costs only a message or a part of a view.
 */
export function ignoreUnusableKey(error: unknown): undefined {
  const isWrongType = error instanceof Error && error.message.includes("WRONGTYPE");
  if (!isWrongType && !(error instanceof UserError)) ignoreOutage(error);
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
        const reason = rejectionReason(error);
        throw reason === undefined ? error : new RedisRejectedError(`cannot use Redis: ${reason}`);
      }
      if (signal?.aborted || performance.now() >= (endMs ?? Infinity)) {
        const prefix = error instanceof UserError ? "" : "Redis is not responding: ";
        throw new RedisUnavailableError(outageReason(error) ?? prefix + error.message);
      }
      if (endMs === undefined)
        onWait?.(`Redis is not responding; waiting up to ${OUTAGE_MS_MAX / 1000} s`);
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
    rejectionReason(error) ??
    rejectionReason(new Error(banner)) ??
    TLS_FAILURES.find(([pattern]) => pattern.test(`${code} ${message}`))?.[1];
  const Rejection = isDemotion(error) ? ReadOnlyReplicaError : RedisRejectedError;
  if (rejection !== undefined)
    return new Rejection(`cannot use Redis at ${redactedUrl}: ${rejection}`);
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
