/**
 * The NNpsk0 handshake of the Noise Protocol Framework (revision 34, https://noiseprotocol.org).
 *
 * ```text
 * -> psk, e
 * <- e, ee
 * ```
 *
 * It is built on `node:crypto` because `noise-handshake` and `noise-protocol` need a native addon,
 * and libp2p's implementation has only the XX pattern.
 *
 * @module
 */
import {
  type CipherGCMTypes,
  createCipheriv,
  createDecipheriv,
  createHash,
  createHmac,
  createPrivateKey,
  createPublicKey,
  diffieHellman,
  type KeyObject,
} from "node:crypto";
import { KEY_BYTES, NONCE_BYTES, TAG_BYTES } from "./seal.ts";

/** A cipher and a hash function, by their names in Noise and in `node:crypto`. */
export interface NoiseSuite {
  readonly name: string;
  readonly cipher: string;
  readonly hash: string;
}

export interface NoiseOptions {
  readonly psk: Uint8Array;
  /** Context that both sides must agree on. It is not transmitted. */
  readonly prologue: Uint8Array;
  /** @default AESGCM_SHA256 */
  readonly suite?: NoiseSuite;
}

/** The result of a handshake: one key for each direction. */
export interface TransportKeys {
  readonly sending: Uint8Array;
  readonly receiving: Uint8Array;
}

export interface NoiseInitiation {
  readonly message: Uint8Array;
  /** Reads the second message. If it is invalid, returns `undefined` and can be called again. */
  finish(reply: Uint8Array): { payload: Uint8Array; keys: TransportKeys } | undefined;
}

export interface NoiseRequest {
  /** The first message's payload, which may be a replay and has no forward secrecy. */
  readonly payload: Uint8Array;
  /** Writes the second message, or returns `undefined` if the peer's public key has low order. */
  respond(
    ephemeralSecret: Uint8Array,
    payload: Uint8Array,
  ): { message: Uint8Array; keys: TransportKeys } | undefined;
}

const AESGCM_SHA256: NoiseSuite = { name: "AESGCM_SHA256", cipher: "aes-256-gcm", hash: "sha256" };

/** DER header of an X25519 private key (RFC 8410), the one format that every runtime imports. */
const PKCS8_HEADER = Buffer.from("302e020100300506032b656e04220420", "hex");

/** In this pattern, each handshake key encrypts a single payload. */
const ZERO_NONCE = new Uint8Array(NONCE_BYTES);

/** Writes the first message. `ephemeralSecret` must be 32 fresh random bytes. */
export function initiateNoise(
  options: NoiseOptions,
  ephemeralSecret: Uint8Array,
  payload: Uint8Array,
): NoiseInitiation {
  const local = new EphemeralKey(ephemeralSecret);
  const first = SymmetricState.initialize(options);
  first.mixEphemeral(local.publicKey);
  return {
    message: Buffer.concat([local.publicKey, first.encryptAndHash(payload)]),
    finish(reply) {
      const remoteKey = reply.subarray(0, KEY_BYTES);
      const shared = local.agree(remoteKey);
      if (shared === undefined) return undefined;
      const second = first.fork();
      second.mixEphemeral(remoteKey);
      second.mixKey(shared);
      const replyPayload = second.decryptAndHash(reply.subarray(KEY_BYTES));
      const [sending, receiving] = second.split();
      return replyPayload && { payload: replyPayload, keys: { sending, receiving } };
    },
  };
}

/** Reads the first message without any public-key operation. Returns `undefined` if it is invalid. */
export function acceptNoise(options: NoiseOptions, message: Uint8Array): NoiseRequest | undefined {
  const remoteKey = message.subarray(0, KEY_BYTES);
  const first = SymmetricState.initialize(options);
  first.mixEphemeral(remoteKey);
  const payload = first.decryptAndHash(message.subarray(KEY_BYTES));
  if (payload === undefined) return undefined;
  return {
    payload,
    respond(ephemeralSecret, replyPayload) {
      const local = new EphemeralKey(ephemeralSecret);
      const shared = local.agree(remoteKey);
      if (shared === undefined) return undefined;
      const second = first.fork();
      second.mixEphemeral(local.publicKey);
      second.mixKey(shared);
      const reply = Buffer.concat([local.publicKey, second.encryptAndHash(replyPayload)]);
      const [receiving, sending] = second.split();
      return { message: reply, keys: { sending, receiving } };
    },
  };
}

/** An X25519 key pair. */
class EphemeralKey {
  readonly publicKey: Uint8Array;
  readonly #privateKey: KeyObject;

  constructor(secret: Uint8Array) {
    const key = Buffer.concat([PKCS8_HEADER, secret]);
    this.#privateKey = createPrivateKey({ key, format: "der", type: "pkcs8" });
    // Public keys go through JWK, which bypasses OpenSSL's slow DER codecs.
    this.publicKey = Buffer.from(this.#privateKey.export({ format: "jwk" }).x!, "base64url");
  }

  /** Returns the shared secret, or `undefined` if the runtime rejects the remote key. */
  agree(remoteKey: Uint8Array): Uint8Array | undefined {
    const key = { kty: "OKP", crv: "X25519", x: Buffer.from(remoteKey).toString("base64url") };
    try {
      const publicKey = createPublicKey({ key, format: "jwk" });
      return diffieHellman({ privateKey: this.#privateKey, publicKey });
    } catch {
      return undefined;
    }
  }
}

/** The SymmetricState object of the specification (section 5.2). */
class SymmetricState {
  readonly #suite: NoiseSuite;
  #chainingKey: Uint8Array;
  #hash: Uint8Array;
  #key: Uint8Array = new Uint8Array();

  constructor(suite: NoiseSuite, chainingKey: Uint8Array, hash: Uint8Array) {
    this.#suite = suite;
    this.#chainingKey = chainingKey;
    this.#hash = hash;
  }

  /** Returns the state after the prologue and the `psk` token. */
  static initialize({ psk, prologue, suite = AESGCM_SHA256 }: NoiseOptions): SymmetricState {
    const name = Buffer.from(`Noise_NNpsk0_25519_${suite.name}`);
    const digest = createHash(suite.hash).update(name).digest();
    const initial = name.length > digest.length ? digest : Buffer.concat([name], digest.length);
    const state = new SymmetricState(suite, initial, initial);
    state.#mixHash(prologue);
    // The specification's MixKeyAndHash also derives a cipher key. Skip it, because the `e` token
    // that follows replaces that key before it is used.
    const [chainingKey, hashInput] = state.#hkdf(psk);
    state.#chainingKey = chainingKey;
    state.#mixHash(hashInput);
    return state;
  }

  /** Returns a copy for the next message, which derives its own cipher key. */
  fork(): SymmetricState {
    return new SymmetricState(this.#suite, this.#chainingKey, this.#hash);
  }

  /** Processes the `e` token of a handshake with a pre-shared key (section 9.2). */
  mixEphemeral(publicKey: Uint8Array): void {
    this.#mixHash(publicKey);
    this.mixKey(publicKey);
  }

  mixKey(input: Uint8Array): void {
    const [chainingKey, key] = this.#hkdf(input);
    this.#chainingKey = chainingKey;
    this.#key = key.subarray(0, KEY_BYTES);
  }

  encryptAndHash(plaintext: Uint8Array): Uint8Array {
    const cipher = createCipheriv(this.#suite.cipher as CipherGCMTypes, this.#key, ZERO_NONCE);
    cipher.setAAD(this.#hash);
    const sealed = Buffer.concat([cipher.update(plaintext), cipher.final(), cipher.getAuthTag()]);
    this.#mixHash(sealed);
    return sealed;
  }

  decryptAndHash(sealed: Uint8Array): Uint8Array | undefined {
    if (sealed.length < TAG_BYTES) return undefined;
    const decipher = createDecipheriv(this.#suite.cipher as CipherGCMTypes, this.#key, ZERO_NONCE);
    decipher.setAAD(this.#hash).setAuthTag(sealed.subarray(-TAG_BYTES));
    this.#mixHash(sealed);
    try {
      return Buffer.concat([decipher.update(sealed.subarray(0, -TAG_BYTES)), decipher.final()]);
    } catch {
      return undefined;
    }
  }

  /** Returns the sending keys of the initiator and the responder. */
  split(): [Uint8Array, Uint8Array] {
    const [first, second] = this.#hkdf(new Uint8Array());
    return [first.subarray(0, KEY_BYTES), second.subarray(0, KEY_BYTES)];
  }

  #mixHash(data: Uint8Array): void {
    this.#hash = createHash(this.#suite.hash).update(this.#hash).update(data).digest();
  }

  #hkdf(input: Uint8Array): [Uint8Array, Uint8Array] {
    const { hash } = this.#suite;
    const key = createHmac(hash, this.#chainingKey).update(input).digest();
    const first = createHmac(hash, key).update("\x01").digest();
    return [first, createHmac(hash, key).update(first).update("\x02").digest()];
  }
}
