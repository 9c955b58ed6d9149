/**
 * Message compression, shared by the links of an endpoint so that a broadcast is compressed once.
 *
 * @module
 */
import * as zlib from "node:zlib";

// npm only warns about an unsupported Node.js version. A named import would fail there with a
// SyntaxError that does not mention the version.
if (!("zstdCompressSync" in (zlib as object)))
  throw new Error("cannot load the mesh: Node 26 or newer is required; upgrade Node");

/** zstd level 1 is about ten times faster than deflate and produces smaller output. */
const ZSTD_OPTIONS = { params: { [zlib.constants.ZSTD_c_compressionLevel]: 1 } };

export class Compressor {
  #last: { readonly message: Buffer; readonly compressed: Uint8Array } | undefined;

  /** Returns the compressed message, which the caller must not modify. */
  compress(message: Uint8Array): Uint8Array {
    // Compare with a copy, because the sender may reuse its buffer.
    if (!this.#last?.message.equals(message))
      this.#last = {
        message: Buffer.from(message),
        compressed: zlib.zstdCompressSync(message, ZSTD_OPTIONS),
      };
    return this.#last.compressed;
  }
}
