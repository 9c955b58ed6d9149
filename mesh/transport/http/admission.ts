/**
 * Decides from its headers whether a gossip request is worth reading.
 *
 * @module
 */
import { HOST_NOT_ALLOWED, type HostCheck } from "../../../lib/platform/host_check.ts";
import type { Keyring } from "../datagrams/keyring.ts";
import type { Rejection } from "../datagrams/rejection.ts";
import { isAuthentic, SIGNATURE_HEADER } from "./signature.ts";

/** Response header that carries a {@linkcode Refusal}. The sender expands it to a message. */
export const REFUSAL_HEADER = "hearsay-refusal";

/** Code for the cause of a refused request. */
export type Refusal = "key" | "encryption" | "host" | "browser";

const REJECTIONS: Readonly<Record<Refusal, Omit<Rejection, "address">>> = {
  key: { reason: "key" },
  encryption: { reason: "encryption" },
  host: { reason: "access", detail: HOST_NOT_ALLOWED },
  browser: { reason: "access", detail: "requests from browsers are not allowed" },
};

/** The parts of a request that are known before its body. */
export interface RequestHead {
  /** IP address at the other end of the connection, if known. */
  readonly remoteAddress: string | undefined;
  readonly header: (name: string) => string | undefined;
}

export class RequestAdmission {
  readonly #keyring: Keyring;
  readonly #hostCheck: HostCheck;

  constructor(keyring: Keyring, hostCheck: HostCheck) {
    this.#keyring = keyring;
    this.#hostCheck = hostCheck;
  }

  /** Returns the cause for refusing a request that claims to come from the URL `sender`, if any. */
  check({ header }: RequestHead, sender: string): Refusal | undefined {
    if (!this.#hostCheck.allows(header("host"))) return "host";
    // Browsers send Origin with every POST. The application's CORS policy may have let it through.
    if (header("origin") !== undefined) return "browser";
    const signature = header(SIGNATURE_HEADER);
    if (this.#keyring.first.isEncrypted !== (signature !== undefined)) return "encryption";
    if (signature === undefined) return undefined;
    return isAuthentic(signature, this.#keyring.all, sender) ? undefined : "key";
  }
}

/** Explains a refusal code. Returns `undefined` if the code is unknown. */
export function rejectionFor(code: string): Omit<Rejection, "address"> | undefined {
  return Object.hasOwn(REJECTIONS, code) ? REJECTIONS[code as Refusal] : undefined;
}
