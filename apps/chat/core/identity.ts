/**
 * A participant's key pair. The public key is the participant's id, and events are signed to
 * prevent impersonation.
 *
 * @module
 */
import { createPrivateKey, createPublicKey, type KeyObject, sign, verify } from "node:crypto";
import { nodeOf } from "../../../lib/generation_name.ts";
import { isNodeId } from "../../../lib/ids.ts";
import { NODE_PLATFORM } from "../../../lib/platform/platform.ts";
import { type ChatEvent, signedText } from "./event.ts";

/** The PKCS #8 encoding of an Ed25519 private key, up to its seed (RFC 8410, section 7). */
const PKCS8_PREFIX = Buffer.from("302e020100300506032b657004220420", "hex");

const SEED_BYTES = 32;

export class Identity {
  /** The public key (Ed25519, base64url), which is also a valid mesh node id. */
  readonly id: string;
  readonly #key: KeyObject;

  private constructor(key: KeyObject) {
    this.#key = key;
    this.id = createPublicKey(key).export({ format: "jwk" }).x!;
  }

  /** Generates a key pair from a source of secure random bytes. */
  static create(randomBytes = NODE_PLATFORM.randomBytes): Identity {
    const key = Buffer.concat([PKCS8_PREFIX, randomBytes(SEED_BYTES)]);
    const identity = new Identity(createPrivateKey({ key, format: "der", type: "pkcs8" }));
    // One key in 64 starts with "-", which is not allowed in an id. Generate another key in that
    // case.
    return isNodeId(identity.id) ? identity : Identity.create(randomBytes);
  }

  /** Restores an identity from its {@linkcode pem}. @throws Error if the key is invalid. */
  static from(pem: string): Identity {
    const identity = new Identity(createPrivateKey(pem));
    if (identity.#key.asymmetricKeyType === "ed25519" && isNodeId(identity.id)) return identity;
    throw new Error("expected an Ed25519 key whose public key is a valid node ID");
  }

  /** The private key in PKCS #8 PEM format. Keep it secret. */
  get pem(): string {
    return this.#key.export({ format: "pem", type: "pkcs8" });
  }

  sign<E extends ChatEvent>(event: E): E {
    const signature = sign(null, Buffer.from(signedText(event)), this.#key);
    return { ...event, signature: signature.toString("base64url") };
  }
}

/** Verifies an event's signature against its author's public key. */
export function verifyEvent(event: ChatEvent): boolean {
  try {
    const x = nodeOf(event.author);
    const key = createPublicKey({ key: { kty: "OKP", crv: "Ed25519", x }, format: "jwk" });
    const signature = Buffer.from(event.signature, "base64url");
    // The decoder is lenient, so a relay could otherwise respell the signature to copy an event.
    if (signature.toString("base64url") !== event.signature) return false;
    return verify(null, Buffer.from(signedText(event)), key, signature);
  } catch {
    // The author name is not a valid public key.
    return false;
  }
}
