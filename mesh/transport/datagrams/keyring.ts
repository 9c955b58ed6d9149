/**
 * A node's encryption keys. The primary key encrypts, and all keys decrypt.
 *
 * @module
 */
import { scryptSync } from "node:crypto";
import { InvalidValueError } from "../../../lib/errors.ts";
import { parsePassphrase } from "./cluster_secret.ts";
import { ClusterKey, KEY_BYTES } from "./seal.ts";

/**
 * An encryption key: the output of `hearsay mesh keygen`, 32 random bytes, or a strong passphrase of
 * at least 12 characters. As in a key file, surrounding whitespace and `#` comments are ignored.
 */
export type ClusterSecret = Uint8Array | string;

/**
 * A set of encryption keys. To rotate keys without downtime, `add` the new key on every node, then
 * `use` it on every node, then `remove` the old key on every node.
 *
 * Methods that change the keyring throw `InvalidValueError` if a key has an invalid length or the
 * keyring was created without keys.
 */
export class Keyring {
  #keys: readonly ClusterKey[];
  #changed: () => void = () => {};

  /**
   * @param keys Initial keys, primary first. If empty, encryption is disabled.
   * @throws InvalidValueError if a key has an invalid length.
   */
  constructor(keys: readonly ClusterSecret[] = []) {
    this.#keys =
      keys.length === 0 ? [new ClusterKey()] : keys.map((key) => new ClusterKey(bytesOf(key)));
  }

  /** All installed keys, primary first. */
  get all(): readonly ClusterKey[] {
    return this.#keys;
  }

  /** The primary key, used for encryption. */
  get first(): ClusterKey {
    return this.#keys[0]!;
  }

  /** Sets a callback for every change to the keyring. For use by the transport only. */
  watch(changed: () => void): void {
    this.#changed = changed;
  }

  /** Installs `key` for decryption. Does nothing if it is already installed. */
  add(key: ClusterSecret): void {
    const added = this.#findOrCreate(key);
    if (!this.#keys.includes(added)) this.#set([...this.#keys, added]);
  }

  /**
   * Makes `key` the primary key.
   *
   * @throws InvalidValueError if `key` is not in the keyring. Add it on every node first, so that
   *   peers can decrypt messages that use it.
   */
  use(key: ClusterSecret): void {
    const used = this.#findOrCreate(key);
    if (!this.#keys.includes(used))
      throw new InvalidValueError(
        "cannot use a key that is not in the keyring: add it on every node first",
      );
    this.#set([used, ...this.#keys.filter((other) => other !== used)]);
  }

  /**
   * Removes `key`, and immediately closes the sessions that were established with it. Does nothing
   * if it is not installed.
   *
   * @throws InvalidValueError if it is the primary key.
   */
  remove(key: ClusterSecret): void {
    const bytes = this.#parse(key);
    if (this.first.equals(bytes))
      throw new InvalidValueError("cannot remove the primary key: switch to another key first");
    // Compare by value, because the same key may have been listed twice.
    this.#set(this.#keys.filter((other) => !other.equals(bytes)));
  }

  /**
   * Replaces all keys. The first becomes the primary key.
   *
   * @throws InvalidValueError if `keys` is empty.
   */
  replace(keys: readonly ClusterSecret[]): void {
    if (keys.length === 0)
      throw new InvalidValueError(
        "cannot replace the encryption keys: at least one key is required",
      );
    this.#set(keys.map((key) => this.#findOrCreate(key)));
  }

  /** Returns the installed key for the given secret, creating a key object if there is none. */
  #findOrCreate(key: ClusterSecret): ClusterKey {
    const bytes = this.#parse(key);
    return this.#keys.find((known) => known.equals(bytes)) ?? new ClusterKey(bytes);
  }

  #parse(key: ClusterSecret): Uint8Array {
    if (!this.first.isEncrypted)
      throw new InvalidValueError("cannot change keys: the node was started without encryption");
    return bytesOf(key);
  }

  #set(keys: readonly ClusterKey[]): void {
    this.#keys = keys;
    this.#changed();
  }
}

/** @throws InvalidValueError if the key has an invalid length. */
export function bytesOf(key: ClusterSecret): Uint8Array {
  if (typeof key !== "string") {
    if (key.length === KEY_BYTES) return key;
    throw new InvalidValueError(`cluster key must be ${KEY_BYTES} bytes, got ${key.length}`);
  }
  // scrypt is deliberately slow, which makes guessing passphrases expensive.
  return scryptSync(parsePassphrase(key), "hearsay cluster key", KEY_BYTES);
}
