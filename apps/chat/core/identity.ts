/**
 * A participant's key pair. The public key is the participant's id, and events are signed to
 * prevent impersonation.
 *
 * @module
 */
import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  sign,
  verify,
} from "node:crypto";
import { nodeOf } from "../../../robots/crdt/generations.ts";
import { isRobotId } from "../../../robots/engine/ids.ts";
import { type ChatEvent, signedText } from "./event.ts";

export class Identity {
  /** The public key (Ed25519, base64url), which is also a valid mesh node id. */
  readonly id: string;
  readonly #key: KeyObject;

  private constructor(key: KeyObject) {
    this.#key = key;
    this.id = createPublicKey(key).export({ format: "jwk" }).x!;
  }

  static create(): Identity {
    const identity = new Identity(generateKeyPairSync("ed25519").privateKey);
    // One key in 64 starts with "-", which is not allowed in an id. Generate another key in that
    // case.
    return isRobotId(identity.id) ? identity : Identity.create();
  }

  /** Restores an identity from its {@linkcode pem}. @throws Error if the key is invalid. */
  static from(pem: string): Identity {
    return new Identity(createPrivateKey(pem));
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
    return verify(null, Buffer.from(signedText(event)), key, signature);
  } catch {
    // The author name is not a valid public key.
    return false;
  }
}
