/**
 * Decides which keys a transport starts with: the given ones, none, or the user's key.
 *
 * @module
 */
import type { Platform } from "../../../lib/platform/platform.ts";
import { UserError } from "../../../lib/platform/user_error.ts";
import { bytesOf, type ClusterSecret } from "./keyring.ts";

export interface InitialKeys {
  readonly keys: readonly ClusterSecret[];
  /** Explains the user's key to someone whose node is refused because of it. */
  readonly note?: string;
}

/** The latest user key. Stretching it takes tens of milliseconds, so a process does that once. */
let stretched: { readonly secret: string; readonly bytes: Uint8Array } | undefined;

/** @throws KeyRequiredError if the user's key is needed, but cannot protect the node. */
export function initialKeys(
  { keys = [], insecure = false }: { keys?: readonly ClusterSecret[]; insecure?: boolean },
  { address, isLocal }: { readonly address: string; readonly isLocal: boolean },
  platform: Platform,
): InitialKeys {
  if (keys.length > 0 || insecure) return { keys };
  if (!isLocal)
    throw new KeyRequiredError(
      `cannot listen on non-loopback address ${address} without encryption: set a cluster key or pass "insecure: true"`,
    );
  const key = platform.userKey();
  if (key.kind === "unsafe")
    throw new UserKeyError(
      `cannot use the key file ${key.path}: ${key.problem}; delete it to get a new key, and restart the nodes that use it`,
    );
  // Treat it like any key file, so that `--key-file` can name it too.
  if (stretched?.secret !== key.secret) stretched = { ...key, bytes: bytesOf(key.secret) };
  const note =
    key.kind === "stored"
      ? `without \`keys\`, this node uses the key in ${key.path}, which other users and hearsay 0.1 do not have`
      : `without \`keys\`, this node uses a key that no other process has, because it cannot use the user's key file: ${key.problem}`;
  return { keys: [stretched.bytes], note };
}

/**
 * Thrown when a transport is given a non-loopback address and neither `keys` nor `insecure` is set.
 */
export class KeyRequiredError extends UserError {
  override readonly name = "KeyRequiredError";
  /** Stable identifier of this error. */
  readonly code = "ERR_KEY_REQUIRED";
}

/**
 * Thrown when neither `keys` nor `insecure` is set, and the key file in the user's configuration
 * directory is corrupt or accessible to other users.
 */
export class UserKeyError extends UserError {
  override readonly name = "UserKeyError";
  /** Stable identifier of this error. */
  readonly code = "ERR_USER_KEY";
  /** The file is unusable input. */
  override readonly exitCode = 2;
}
