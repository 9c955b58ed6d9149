/**
 * Datagram encryption and integrity. With a cluster key, datagrams use AES-256-GCM with separate
 * derived keys for each session and direction. Without one, they carry a CRC-32 whose seed is
 * derived the same way.
 *
 * @module
 */
import { createCipheriv, createDecipheriv, createHmac, hkdfSync } from "node:crypto";
import { crc32 } from "node:zlib";
import { ByteReader } from "../../../lib/bytes.ts";

export const KEY_BYTES = 32;
export const NONCE_BYTES = 12;
export const TAG_BYTES = 16;
export const CHECKSUM_BYTES = 4;

/** Encrypts or checksums the datagrams sent in one direction of a session. */
export class Seal {
  readonly #key: Uint8Array;
  readonly #isEncrypted: boolean;
  readonly #checksumSeed: number;

  constructor(key: Uint8Array, isEncrypted: boolean) {
    this.#key = key;
    this.#isEncrypted = isEncrypted;
    this.#checksumSeed = crc32(key);
  }

  /** Number of bytes that sealing appends. */
  get trailerBytes(): number {
    return this.#isEncrypted ? TAG_BYTES : CHECKSUM_BYTES;
  }

  /**
   * Returns a seal with an independent key. As in Noise's REKEY (section 4.2), the new key is an
   * encryption of zeros, so `nonce` must never be used to seal anything.
   */
  derive(nonce: Uint8Array): Seal {
    const key = createCipheriv("aes-256-gcm", this.#key, nonce).update(new Uint8Array(KEY_BYTES));
    return new Seal(key, this.#isEncrypted);
  }

  /** Builds a datagram from a plaintext `head` and a protected `body`. Never reuse a nonce. */
  seal(head: Uint8Array, nonce: Uint8Array, body: Uint8Array): Uint8Array {
    if (!this.#isEncrypted) {
      const datagram = Buffer.allocUnsafe(head.length + body.length + CHECKSUM_BYTES);
      datagram.set(head);
      datagram.set(body, head.length);
      const end = head.length + body.length;
      datagram.writeUInt32LE(crc32(datagram.subarray(0, end), this.#checksumSeed), end);
      return datagram;
    }
    const cipher = createCipheriv("aes-256-gcm", this.#key, nonce).setAAD(head);
    const sealed = cipher.update(body);
    cipher.final();
    return Buffer.concat([head, sealed, cipher.getAuthTag()]);
  }

  /** Returns the body of a datagram, or `undefined` if it fails the integrity check. */
  open(datagram: Uint8Array, headBytes: number, nonce: Uint8Array): Uint8Array | undefined {
    const end = datagram.length - this.trailerBytes;
    if (end < headBytes) return undefined;
    const body = datagram.subarray(headBytes, end);
    const trailer = datagram.subarray(end);
    if (!this.#isEncrypted) {
      const sum = crc32(datagram.subarray(0, end), this.#checksumSeed);
      return new ByteReader(trailer).fixed() === sum ? body : undefined;
    }
    const decipher = createDecipheriv("aes-256-gcm", this.#key, nonce, {
      authTagLength: TAG_BYTES,
    });
    decipher.setAAD(datagram.subarray(0, headBytes)).setAuthTag(trailer);
    const opened = decipher.update(body);
    try {
      decipher.final();
      return opened;
    } catch {
      return undefined;
    }
  }
}

/** A key shared by all nodes of a cluster. */
export class ClusterKey {
  /** The pre-shared key of the Noise handshake. */
  readonly psk: Uint8Array;
  readonly isEncrypted: boolean;
  readonly #key: Uint8Array;
  #signingKey: Uint8Array | undefined;
  readonly #controlKey: Uint8Array;

  /** @param key Omit to disable encryption. */
  constructor(key?: Uint8Array) {
    this.#key = key === undefined ? new Uint8Array(KEY_BYTES) : new Uint8Array(key);
    this.isEncrypted = key !== undefined;
    this.psk = this.#derive("noise psk");
    this.#controlKey = this.#derive("control mac");
  }

  /**
   * Derives an independent key for each `purpose` using HKDF. The purpose labels are
   * part of the wire protocol and must not change.
   */
  #derive(purpose: string): Uint8Array {
    return new Uint8Array(hkdfSync("sha256", this.#key, "", `hearsay ${purpose}`, KEY_BYTES));
  }

  /** Returns the truncated HMAC-SHA-256 of a control datagram. */
  controlMac(bytes: Uint8Array): Uint8Array {
    return createHmac("sha256", this.#controlKey).update(bytes).digest().subarray(0, TAG_BYTES);
  }

  /** Returns the HMAC-SHA256 of `message` under a subkey that is used for nothing else. */
  sign(message: string): Uint8Array {
    this.#signingKey ??= this.#derive("signature");
    return createHmac("sha256", this.#signingKey).update(message).digest();
  }

  equals(key: Uint8Array): boolean {
    return this.isEncrypted && Buffer.compare(this.#key, key) === 0;
  }
}
