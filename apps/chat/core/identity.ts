/**
 * Who a participant is: a key pair. Its public key is its id, and it signs what it says, so nobody can speak for
 * somebody else.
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
import { nodeOf } from "../../../robots/crdt/lives.ts";
import { isRobotId } from "../../../robots/engine/ids.ts";
import { type ChatEvent, signedText } from "./event.ts";

export class Identity {
  /** The public key (Ed25519, base64url). It can name a member of a mesh. */
  readonly id: string;
  readonly #key: KeyObject;

  private constructor(key: KeyObject) {
    this.#key = key;
    this.id = createPublicKey(key).export({ format: "jwk" }).x!;
  }

  static create(): Identity {
    const identity = new Identity(generateKeyPairSync("ed25519").privateKey);
    // One in 64 keys begins with "-", as no name does.
    return isRobotId(identity.id) ? identity : Identity.create();
  }

  /**
   * @param pem As {@linkcode pem} gave it.
   * @throws Error for anything else.
   */
  static from(pem: string): Identity {
    return new Identity(createPrivateKey(pem));
  }

  /** The private key, to be kept by its owner alone. */
  get pem(): string {
    return this.#key.export({ format: "pem", type: "pkcs8" });
  }

  sign<E extends ChatEvent>(event: E): E {
    const signature = sign(null, Buffer.from(signedText(event)), this.#key);
    return { ...event, signature: signature.toString("base64url") };
  }
}

/** Whether an event is from its author, and as it was written. */
export function isGenuine(event: ChatEvent): boolean {
  try {
    const x = nodeOf(event.author);
    const key = createPublicKey({ key: { kty: "OKP", crv: "Ed25519", x }, format: "jwk" });
    const signature = Buffer.from(event.signature, "base64url");
    return verify(null, Buffer.from(signedText(event)), key, signature);
  } catch {
    // What its author is called is no key.
    return false;
  }
}
