/**
 * The status of a seed, and messages that name the likely cause of each failure.
 *
 * @module
 */
import { InvalidValueError } from "../../lib/errors.ts";
import type { Rejection, RejectionReason } from "../transport/datagrams/rejection.ts";

/** The reason why a seed, or one of its DNS records, cannot be joined. */
export interface SeedError {
  /**
   * `dns` if the lookup failed, `address` if this node's own address rules out the connection,
   * `timeout` if nothing responds, or the reason why the handshake was refused.
   */
  readonly reason: RejectionReason | "dns" | "address" | "timeout";
  /** The likely cause and remedy. The wording may change between releases. */
  readonly message: string;
}

/** The status of an address given in `peers` or passed to `Mesh.join()`. */
export interface SeedStatus {
  /** The address as it was given. */
  readonly address: string;
  /**
   * `connected` if the address leads to at least one live peer, and `self` if it leads only to this
   * node. Otherwise `resolving` or `connecting`, and `failed` after 3.5 s. Failed seeds are retried.
   */
  readonly state: "resolving" | "connecting" | "connected" | "self" | "failed";
  /** One address per DNS record. */
  readonly resolved: readonly string[];
  /** The latest failure, until it is resolved. A connected seed may have a failing record. */
  readonly lastError?: SeedError;
}

const REJECTION_CAUSES: Readonly<Record<RejectionReason, string>> = {
  key: "the encryption keys differ; give every node the same `keys`",
  encryption: "only one side has an encryption key; give every node the same `keys`",
  cluster: "the cluster names differ; check `cluster` and `peers`",
  version: "the wire protocol versions differ; run compatible releases of hearsay",
  identity: "the address belongs to a different node than expected",
  access: "the peer refused the HTTP request",
  tls: "the TLS connection failed",
  http: "the HTTP request failed",
};

/** Returns whether a failure shows that a node runs at the address and does not admit this one. */
export function isRefusal(reason: RejectionReason): boolean {
  return reason !== "identity" && reason !== "http";
}

export function rejectionError({ address, reason, detail }: Rejection): SeedError {
  const suffix = detail === undefined ? "" : ` (${detail})`;
  return {
    reason,
    message: `handshake with ${address} failed: ${REJECTION_CAUSES[reason]}${suffix}`,
  };
}

export function resolutionError(error: Error): SeedError {
  if (error instanceof InvalidValueError) return { reason: "address", message: error.message };
  return {
    reason: "dns",
    message: `the name does not resolve (${error.message}); check its spelling and the DNS server`,
  };
}

export const LOOKUP_TIMEOUT_ERROR: SeedError = {
  reason: "dns",
  message: "the DNS lookup has not completed; check that the DNS server is reachable",
};

export function timeoutError(address: string): SeedError {
  // The HTTP transport passes a URL, and a transport that routes by ID passes no port.
  const listens = /^[^/]+:\d+$/.test(address)
    ? "this is its UDP address and not an HTTP one"
    : "it listens on that address and port";
  return {
    reason: "timeout",
    message: `no response from ${address}; check that the node is running, that ${listens}, and that no firewall blocks it`,
  };
}

/** Describes a failed attempt to join through `address`. */
export function describeFailure({
  address,
  lastError = timeoutError(address),
}: SeedStatus): string {
  return `cannot join through ${address}: ${lastError.message}`;
}
