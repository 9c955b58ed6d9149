/**
 * Explains why a Redis cannot be used. One that is away may come back; one that refuses needs a
 * change, so waiting is pointless.
 *
 * @module
 */
import { connect } from "node:net";

import { UserError } from "../platform/user_error.ts";

/** The oldest Redis that has every command used: XAUTOCLAIM, and streams' exclusive ranges. */
export const REDIS_VERSION_MIN = "6.2";

/** Redis answers and refuses: waiting does not help. */
export class RedisRefusal extends UserError {}

/** How its replies begin, and what they mean. Redis's own replies never repeat a password. */
const REFUSALS: readonly (readonly [RegExp, string])[] = [
  [/^NOAUTH/, "it asks for a password; write redis://user:password@host:port"],
  [/^WRONGPASS|invalid password/, "it refuses this user or password"],
  [/max number of clients/, "all connections that it allows (maxclients) are taken"],
  [/^OOM/, "its memory is full (maxmemory)"],
  [/^READONLY/, "it is a replica that can only be read: name its primary"],
  [/^MISCONF/, "it takes no writes because it cannot save them to its disk"],
  [/^NOREPLICAS/, "it takes no writes because too few replicas are connected"],
  [/^(MOVED|ASK|CROSSSLOT|CLUSTERDOWN)/, "it is a cluster, which is not supported yet"],
  [/DB index is out of range/, "it has no database of this number"],
];

/** Errors of TLS, by code or message. */
const TLS_FAILURES: readonly (readonly [RegExp, string])[] = [
  [
    /SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY)/,
    "its certificate is not signed by an authority that is trusted here: name the authority's file in HEARSAY_REDIS_CA",
  ],
  [/ALTNAME_INVALID/, "its certificate is for another host name"],
  [/CERT_HAS_EXPIRED/, "its certificate has expired"],
  [/WRONG_VERSION_NUMBER|PACKET_LENGTH/, "it does not speak TLS there: write redis://"],
  [
    /ALERT_(CERTIFICATE_REQUIRED|HANDSHAKE_FAILURE|BAD_CERTIFICATE)|ALERT_UNKNOWN_CA/,
    "it asks for a client's certificate: name its files in HEARSAY_REDIS_CERT and HEARSAY_REDIS_KEY",
  ],
];

const NETWORK_FAILURES: Readonly<Record<string, string>> = {
  ECONNREFUSED: "connection refused",
  ECONNRESET: "the connection was reset",
  EPIPE: "the connection was reset",
  EHOSTUNREACH: "no route to the host",
  ENETUNREACH: "no route to the network",
  ENOTFOUND: "no such host",
  EAI_AGAIN: "its name cannot be resolved now",
  ETIMEDOUT: "no answer in time",
};

/** A server that refuses a connection sends the reason and closes it. */
const GREETING_MS_MAX = 500;

const REQUIRED = `a Redis >= ${REDIS_VERSION_MIN} is required there`;

/** Why Redis refuses, if `error` is such a reply; `undefined` when it is away or busy, which passes. */
export function refusalOf(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined;
  const [line = ""] = error.message.split("\n", 1);
  if (/^NOPERM|ACL failure in script/.test(line)) return `its ACL lacks a permission: ${line}`;
  return REFUSALS.find(([pattern]) => pattern.test(line))?.[1];
}

/** Whether the server knows no such command, or not for this user. */
export function isForbidden(error: unknown): error is Error {
  return error instanceof Error && /^NOPERM|unknown command/i.test(error.message);
}

/** Puts into one line why the Redis at `shown` could not be used. */
export async function explainFailure(
  shown: string,
  address: { readonly host: string; readonly port: number; readonly tls?: unknown },
  error: Error,
): Promise<UserError> {
  const { code = "" } = error as NodeJS.ErrnoException;
  const [message = ""] = error.message.split("\n", 1);
  const hungUp = /^(ECONNRESET|EPIPE)$/.test(code) || message === "Connection is closed.";
  const greeting = hungUp && !address.tls ? await greetingOf(address) : "";
  const refusal =
    refusalOf(error) ??
    refusalOf(new Error(greeting)) ??
    TLS_FAILURES.find(([pattern]) => pattern.test(`${code} ${message}`))?.[1];
  if (refusal !== undefined) return new RedisRefusal(`cannot use Redis at ${shown}: ${refusal}`);
  if (/^it (is Redis|does not answer)/.test(message)) {
    return new RedisRefusal(`cannot use Redis at ${shown}: ${message}; ${REQUIRED}`);
  }
  if (message.startsWith("it ")) return new UserError(`cannot use Redis at ${shown}: ${message}`);
  // Errors of ioredis's parser when a web or mail server answers.
  if (/^(Unknown RESP|Protocol error)/.test(message)) {
    return new UserError(
      `cannot use Redis at ${shown}: it does not answer like a Redis; ${REQUIRED}`,
    );
  }
  const reason = NETWORK_FAILURES[code] ?? (message || code);
  const silent = message.startsWith("no answer");
  let hint = "";
  if (hungUp && !address.tls) hint = " (if it wants TLS, write rediss://)";
  if (silent && address.tls) hint = " (if it has no TLS, write redis://)";
  return new UserError(`cannot reach Redis at ${shown}: ${reason}${hint}; ${REQUIRED}`);
}

/**
 * What the server sends before any command. If all its connections are taken, it says so and closes
 * the connection; a client that is writing then only sees a reset.
 */
function greetingOf({ host, port }: { host: string; port: number }): Promise<string> {
  const { promise, resolve } = Promise.withResolvers<string>();
  const socket = connect({ host, port, timeout: GREETING_MS_MAX });
  let said = "";
  socket.setEncoding("utf8").on("data", (text: string) => void (said += text));
  socket.on("timeout", () => socket.destroy());
  socket.on("error", () => {});
  socket.on("close", () => resolve(said.replace(/^-/, "")));
  return promise;
}
