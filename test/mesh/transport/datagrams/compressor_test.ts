/** Tests that a broadcast is compressed once. */
import { zstdDecompressSync } from "node:zlib";
import { expect, test } from "vitest";
import { Compressor } from "../../../../mesh/transport/datagrams/compressor.ts";

test("reuses the result until the sender changes the contents of its buffer", () => {
  const compressor = new Compressor();
  const message = Buffer.alloc(2000);
  const first = compressor.compress(message);
  expect(compressor.compress(message)).toBe(first);
  message.fill(1);
  expect(zstdDecompressSync(compressor.compress(message))).toEqual(message);
});
