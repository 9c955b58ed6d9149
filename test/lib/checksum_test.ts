/** Tests that checksums match zlib for all lengths and buffer offsets. */
import { crc32 } from "node:zlib";
import * as fc from "fast-check";
import { expect, test } from "vitest";

import { checksumOf } from "../../lib/checksum.ts";

/** Largest input to test, well above the size at which Node's native CRC-32 is used. */
const BYTES_MAX = 600;

test("returns the standard CRC-32 check value for '123456789'", () => {
  expect(checksumOf(new TextEncoder().encode("123456789"), 9)).toBe(0xcbf4_3926);
  expect(checksumOf(new Uint8Array(0), 0)).toBe(0);
});

test("matches zlib's CRC-32 for every input length up to BYTES_MAX", () => {
  const bytes = Uint8Array.from({ length: BYTES_MAX }, (_, i) => (i * 151 + (i >> 3)) & 255);
  for (let end = 0; end <= BYTES_MAX; end++) {
    expect(checksumOf(bytes, end), `${end} bytes`).toBe(crc32(bytes.subarray(0, end)));
  }
});

test("agrees with zlib on random bytes, including subarrays and Buffers", async () => {
  const inputs = [fc.uint8Array({ maxLength: BYTES_MAX }), fc.nat(), fc.nat(16)] as const;
  await fc.assert(
    fc.property(...inputs, (bytes, cut, offset) => {
      const end = cut % (bytes.length + 1);
      const backing = new Uint8Array(offset + bytes.length);
      backing.set(bytes, offset);
      const expected = crc32(bytes.subarray(0, end));
      expect(checksumOf(bytes, end)).toBe(expected);
      expect(checksumOf(backing.subarray(offset), end)).toBe(expected);
      expect(checksumOf(Buffer.from(bytes), end)).toBe(expected);
    }),
  );
});
