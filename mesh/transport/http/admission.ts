/**
 * Decides from its headers and source address whether a gossip request is worth reading.
 *
 * @module
 */
import { HOST_NOT_ALLOWED, type HostCheck, isLoopback } from "../../../lib/platform/host_check.ts";
import type { Keyring } from "../datagrams/keyring.ts";
import type { Rejection } from "../datagrams/rejection.ts";
import { connectHostOf } from "./gossip_url.ts";
import { isAuthentic, SIGNATURE_HEADER } from "./signature.ts";

/** Response header that carries a {@linkcode Refusal}. The sender expands it to a message. */
export const REFUSAL_HEADER = "hearsay-refusal";

/** Code for the cause of a refused request. */
export type Refusal = "key" | "encryption" | "host" | "browser" | "remote" | "source";

const REJECTIONS: Readonly<Record<Refusal, Omit<Rejection, "address">>> = {
  key: { reason: "key" },
  encryption: { reason: "encryption" },
  host: { reason: "access", detail: HOST_NOT_ALLOWED },
  browser: { reason: "access", detail: "requests from browsers are not allowed" },
  remote: {
    reason: "access",
    detail: "a node without a cluster key accepts only direct requests between loopback addresses",
  },
  source: {
    reason: "access",
    detail: "a node without a cluster key must pass the caller's address to handle()",
  },
};

/** Headers that reveal a reverse proxy, whose loopback address says nothing about its client. */
const PROXY_HEADERS = [
  "forwarded",
  "via",
  "x-forwarded-for",
  "x-forwarded-host",
  "x-forwarded-proto",
  "x-real-ip",
];

/** The parts of a request that are known before its body. */
export interface RequestHead {
  /** IP address at the other end of the connection, if known. */
  readonly remoteAddress: string | undefined;
  readonly httpVersion?: string;
  readonly header: (name: string) => string | undefined;
}

export class RequestAdmission {
  readonly #keyring: Keyring;
  readonly #hostCheck: HostCheck;
  readonly #isInsecure: boolean;

  /** @param isInsecure Whether a node without keys accepts other machines. */
  constructor(keyring: Keyring, hostCheck: HostCheck, isInsecure: boolean) {
    this.#keyring = keyring;
    this.#hostCheck = hostCheck;
    this.#isInsecure = isInsecure;
  }

  /** Returns the cause for refusing a request that claims to come from the URL `sender`, if any. */
  check(request: RequestHead, sender: string): Refusal | undefined {
    const { header, remoteAddress } = request;
    if (!this.#hostCheck.allows(header("host"))) return "host";
    // Browsers send Origin with every POST. The application's CORS policy may have let it through.
    if (header("origin") !== undefined) return "browser";
    const signature = header(SIGNATURE_HEADER);
    if (this.#keyring.first.isEncrypted !== (signature !== undefined)) return "encryption";
    if (signature !== undefined)
      return isAuthentic(signature, this.#keyring.all, sender) ? undefined : "key";
    if (this.#isInsecure) return undefined;
    if (remoteAddress === undefined) return "source";
    const isLocal = isLoopback(remoteAddress) && isLoopback(connectHostOf(sender));
    return isLocal && !isProxied(request) ? undefined : "remote";
  }
}

/** Explains a refusal code. Returns `undefined` if the code is unknown. */
export function rejectionFor(code: string): Omit<Rejection, "address"> | undefined {
  return Object.hasOwn(REJECTIONS, code) ? REJECTIONS[code as Refusal] : undefined;
}

function isProxied({ header, httpVersion }: RequestHead): boolean {
  // A bare nginx `proxy_pass` adds no header, but most versions downgrade to HTTP/1.0.
  return httpVersion === "1.0" || PROXY_HEADERS.some((name) => header(name) !== undefined);
}
