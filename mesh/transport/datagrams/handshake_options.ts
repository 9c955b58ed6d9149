/**
 * The configuration that both roles of the handshake share.
 *
 * @module
 */
import type { Environment } from "../../../lib/environment.ts";
import type { NodeId } from "../../../lib/ids.ts";
import type { RetryOptions } from "./round_trip.ts";
import type { Keyring } from "./keyring.ts";
import type { Rejection } from "./rejection.ts";

/** The cluster name of a node whose `cluster` option is not set, unless it uses the user's key. */
export const DEFAULT_CLUSTER = "hearsay";

export interface HandshakeOptions {
  readonly self: NodeId;
  /** Identifier of this node instance. It changes on every restart. */
  readonly generation: string;
  /** Cluster name. @default DEFAULT_CLUSTER */
  readonly cluster?: string | undefined;
  /** Source addresses that this node's datagrams can have. @default [] */
  readonly ownAddresses?: readonly string[];
  readonly environment: Environment;
  readonly keys: Keyring;
  readonly retry: Required<RetryOptions>;
  /** Returns cryptographically secure random bytes. */
  readonly randomBytes: (count: number) => Uint8Array;
  /** Sends a datagram. `to` is undefined unless the recipient is known to be that peer. */
  readonly transmit: (datagram: Uint8Array, address: string, to: NodeId | undefined) => void;
  /** Called when either side refuses a handshake. */
  readonly onRejected?: (rejection: Rejection) => void;
}
