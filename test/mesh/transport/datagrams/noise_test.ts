/** Tests the Noise handshake against independent implementations. */
import { randomBytes } from "node:crypto";
import { createRequire } from "node:module";
import { describe, expect, test } from "vitest";
import { acceptNoise, initiateNoise } from "../../../../mesh/transport/datagrams/noise.ts";
import { Seal } from "../../../../mesh/transport/datagrams/seal.ts";

/** The part of `noise-handshake` that these tests use. The package has no type declarations. */
type Reference = new (
  pattern: string,
  isInitiator: boolean,
  staticKeys: null,
  options: { psk: Uint8Array },
) => {
  readonly tx: Uint8Array;
  readonly rx: Uint8Array;
  initialise(prologue: Uint8Array): void;
  send(payload: Uint8Array): Uint8Array;
  recv(message: Uint8Array): Uint8Array;
};

const require = createRequire(import.meta.url);

const OPTIONS = {
  psk: Buffer.from("!verysecretverysecretverysecret!"),
  prologue: Buffer.from("notsecret"),
};
const FIRST = Buffer.from("test_msg_0");
const SECOND = Buffer.from("test_msg_1");

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");
const countFrom = (first: number): Uint8Array => new Uint8Array(32).map((_, i) => first + i);

test("matches the Noise_NNpsk0_25519_AESGCM_SHA256 test vector of flynn/noise", () => {
  const initiation = initiateNoise(OPTIONS, countFrom(0x20), FIRST);
  const response = acceptNoise(OPTIONS, initiation.message)!.respond(countFrom(0x41), SECOND)!;
  const { keys } = initiation.finish(response.message)!;
  const messages = [
    initiation.message,
    response.message,
    sealFirst(keys.sending, "yellowsubmarine"),
    sealFirst(response.keys.sending, "submarineyellow"),
  ];
  expect(messages.map(hex)).toEqual([
    "358072d6365880d1aeea329adf9121383851ed21a28e3b75e965d0d2cd166254d2f8054fcaf80f347006e0fc25590a31fd33c4626fe59283ea40",
    "64b101b1d0be5a8704bd078f9895001fc03e8e9f9522f188dd128d9846d48466e21a3177614fce09f014af55e853ed6b88b0e4628e071b23e905",
    "6a7b199c69a64cc2ea3c556cf17489fd2ae452d3f3c2a0871cebd327fc31c6",
    "e58d43e0c69d8c15df523586b2c58ca40cb0472b5b3775f1cca807fee28a71",
  ]);
});

describe("with noise-handshake, which supports only ChaChaPoly and BLAKE2b", () => {
  const suite = { name: "ChaChaPoly_BLAKE2b", cipher: "chacha20-poly1305", hash: "blake2b512" };

  test("agrees on payloads and keys as the initiator", () => {
    const reference = createReference(false);
    const initiation = initiateNoise({ ...OPTIONS, suite }, randomBytes(32), FIRST);
    expect(reference.recv(initiation.message)).toEqual(FIRST);
    expect(initiation.finish(reference.send(SECOND))).toEqual({
      payload: SECOND,
      keys: { sending: reference.rx, receiving: reference.tx },
    });
  });

  test("agrees on payloads and keys as the responder", () => {
    const reference = createReference(true);
    const request = acceptNoise({ ...OPTIONS, suite }, reference.send(FIRST))!;
    const { message, keys } = request.respond(randomBytes(32), SECOND)!;
    expect([request.payload, reference.recv(message)]).toEqual([FIRST, SECOND]);
    expect(keys).toEqual({ sending: reference.rx, receiving: reference.tx });
  });
});

test.each(["psk", "prologue"])("refuses a first message with another %s", (field) => {
  const { message } = initiateNoise({ ...OPTIONS, [field]: countFrom(0) }, countFrom(1), FIRST);
  expect(acceptNoise(OPTIONS, message)).toBeUndefined();
});

test("accepts the genuine reply after truncated, forged and low-order ones", () => {
  const initiation = initiateNoise(OPTIONS, countFrom(1), FIRST);
  const { message } = acceptNoise(OPTIONS, initiation.message)!.respond(countFrom(2), SECOND)!;
  const truncated = [0, 31, 40, -1].map((end) => message.subarray(0, end));
  for (const reply of [...truncated, message.toReversed(), new Uint8Array(64)])
    expect(initiation.finish(reply)).toBeUndefined();
  expect(initiation.finish(message)?.payload).toEqual(SECOND);
});

function createReference(isInitiator: boolean): InstanceType<Reference> {
  const Noise = require("noise-handshake") as Reference;
  const reference = new Noise("NNpsk0", isInitiator, null, OPTIONS);
  reference.initialise(OPTIONS.prologue);
  return reference;
}

/** Encrypts the first transport message, whose nonce is zero. */
function sealFirst(key: Uint8Array, text: string): Uint8Array {
  return new Seal(key, true).seal(new Uint8Array(), new Uint8Array(12), Buffer.from(text));
}
