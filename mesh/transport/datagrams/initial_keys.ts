/**
 * Decides which keys a transport starts with: the given ones, none, or the user's key.
 *
 * All programs of a user share that key, so it does not show that two nodes belong together. With it,
 * the default cluster name therefore stands for the project, and two projects refuse each other.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { basename } from "node:path";
import type { Platform } from "../../../lib/platform/platform.ts";
import { UserError } from "../../../lib/platform/user_error.ts";
import { bytesOf, type ClusterSecret } from "./keyring.ts";
import type { RejectionReason } from "./rejection.ts";

export interface InitialKeys {
  readonly keys: readonly ClusterSecret[];
  readonly cluster: string | undefined;
  /** Explains the defaults to someone whose node is refused because of them. */
  readonly notes: Readonly<Partial<Record<RejectionReason, string>>>;
}

interface KeyOptions {
  readonly keys?: readonly ClusterSecret[];
  readonly insecure?: boolean;
  readonly cluster?: string;
}

/** The latest user key. Stretching it takes tens of milliseconds, so a process does that once. */
let stretched: { readonly secret: string; readonly bytes: Uint8Array } | undefined;

/** @throws KeyRequiredError if the user's key is needed, but cannot protect the node. */
export function initialKeys(
  { keys = [], insecure = false, cluster }: KeyOptions,
  { address, isLocal }: { readonly address: string; readonly isLocal: boolean },
  platform: Platform,
): InitialKeys {
  if (keys.length > 0 || insecure) return { keys, cluster, notes: {} };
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
  const shared = { keys: [stretched.bytes], cluster, notes: { key: note, encryption: note } };
  if (cluster !== undefined) return shared;
  const project = platform.projectDirectory();
  const name = clusterNameOf(project);
  const clusterNote = `this node belongs to the project in ${project}, so its cluster name is "${name}"; start both nodes in one project, or give both the same \`cluster\`, which is "hearsay" for workers and hearsay 0.2`;
  return { ...shared, cluster: name, notes: { ...shared.notes, cluster: clusterNote } };
}

/** Includes a hash of the whole path, because names such as "server" are common. */
function clusterNameOf(project: string): string {
  const hash = createHash("sha256").update(project).digest("hex").slice(0, 12);
  return `${basename(project).replaceAll(/\W+/g, "_")}-${hash}`;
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
