/**
 * Mutants of the bitset that tracks a robot's known words.
 *
 * @module
 */
import { inFile, type Mutant } from "./mutant.ts";

export const BITSET: readonly Mutant[] = inFile("robots/secret/bitset.ts", [
  {
    name: "has-skips-last",
    find: "return index < this.#size && (",
    replace: "return index < this.#size - 1 && (",
    description: "off by one: has() never finds the last index",
  },
  {
    name: "has-sixteen-bits",
    find: ">>> (index & 31)) & 1) === 1",
    replace: ">>> (index & 15)) & 1) === 1",
    description: "uses a 16-bit shift mask for 32-bit blocks",
  },
  {
    name: "has-next-word",
    find: "((this.#word(index >>> 5) >>> (index",
    replace: "((this.#word((index + 1) >>> 5) >>> (index",
    description: "reads bit 31 from the next block",
  },
  {
    name: "add-skips-last",
    find: "index >= 0 && index < this.#size)",
    replace: "index >= 0 && index < this.#size - 1)",
    description: "off by one: add() rejects the last index",
  },
  {
    name: "add-even-bits-only",
    find: "const bit = 1 << (index & 31);",
    replace: "const bit = 1 << (index & 30);",
    description: "wrong mask: odd indexes are rounded down to even ones",
  },
  {
    name: "add-sign-bit-again",
    find: "if ((word & bit) !== 0) return false;",
    replace: "if ((word & bit) > 0) return false;",
    description: "signed comparison: bit 31 is counted every time it is added",
  },
  {
    name: "add-skips-copy-on-write",
    find: "if (this.#shared) this.#unshare();\n    this.#setWord(",
    replace: "this.#setWord(",
    description: "skips copy-on-write, so add() modifies earlier snapshots",
  },
  {
    name: "add-does-not-count",
    find: "    this.#count += 1;\n",
    replace: "",
    description: "add() does not increment the count",
  },
  {
    name: "add-counts-known",
    find: "if ((word & bit) !== 0) return false;",
    replace: "if ((word & bit) !== 0) this.#count += 1;",
    description: "counts an existing index as new",
  },
  {
    name: "add-replaces-word",
    find: "this.#setWord(index >>> 5, word | bit);",
    replace: "this.#setWord(index >>> 5, bit);",
    description: "add() clears the other 31 bits of the block",
  },
  {
    name: "exceeds-sign-bit",
    find: "if ((this.#first & ~other.#first) !== 0 ||",
    replace: "if ((this.#first & ~other.#first) > 0 ||",
    description: "signed comparison: exceeds() misses a difference at index 31",
  },
  {
    name: "exceeds-sign-bit-of-second",
    find: "(this.#second & ~other.#second) !== 0) return true;",
    replace: "(this.#second & ~other.#second) > 0) return true;",
    description: "signed comparison: exceeds() misses a difference at index 63",
  },
  {
    name: "exceeds-without-second",
    find: " || (this.#second & ~other.#second) !== 0) return true;",
    replace: ") return true;",
    description: "exceeds() ignores indexes 32 to 63",
  },
  {
    name: "exceeds-skips-last-word",
    find: "for (let i = 0; i < local.length; i++) {",
    replace: "for (let i = 0; i < local.length - 1; i++) {",
    description: "off by one: exceeds() ignores the last block",
  },
  {
    name: "exceeds-skips-word",
    find: "for (let i = 0; i < local.length; i++) {",
    replace: "for (let i = 1; i < local.length; i++) {",
    description: "off by one: exceeds() ignores indexes 64 to 95",
  },
  {
    name: "exceeds-sign-bit-of-rest",
    find: "if ((local[i]! & ~(remote[i] ?? 0)) !== 0) return true;",
    replace: "if ((local[i]! & ~(remote[i] ?? 0)) > 0) return true;",
    description: "signed comparison: exceeds() misses a difference at index 95",
  },
  {
    name: "exceeds-when-common",
    find: "if ((local[i]! & ~(remote[i] ?? 0)) !== 0) return true;",
    replace: "if ((local[i]! & (remote[i] ?? 0)) !== 0) return true;",
    description: "exceeds() tests the intersection instead of the difference",
  },
  {
    name: "exceeds-when-different",
    find: "if ((this.#first & ~other.#first) !== 0 ||",
    replace: "if (this.#first !== other.#first ||",
    description: "exceeds() also returns true for a proper subset",
  },
  {
    name: "next-skips-one",
    find: "let above = -1 << (from & 31);",
    replace: "let above = -2 << (from & 31);",
    description: "off by one: the search skips its start index",
  },
  {
    name: "next-keeps-mask",
    find: "      above = -1;\n",
    replace: "",
    description: "applies the start mask to every block instead of only the first",
  },
  {
    name: "next-skips-last-word",
    find: "for (let i = from >>> 5; i < words; i++) {",
    replace: "for (let i = from >>> 5; i < words - 1; i++) {",
    description: "off by one: the search skips the last block",
  },
  {
    name: "next-inline-only",
    find: "const words = INLINE_WORDS + this.#rest.length;",
    replace: "const words = INLINE_WORDS;",
    description: "searches only the inline blocks",
  },
  {
    name: "next-finds-highest",
    find: "(31 - Math.clz32(left & -left))",
    replace: "(31 - Math.clz32(left))",
    description: "returns the highest set bit instead of the lowest",
  },
  {
    name: "next-one-too-high",
    find: "(31 - Math.clz32(left & -left))",
    replace: "(32 - Math.clz32(left & -left))",
    description: "off by one: every returned index is one too high",
  },
  {
    name: "next-ignores-other",
    find: "const left = this.#word(i) & ~other.#word(i) & above;",
    replace: "const left = this.#word(i) & above;",
    description: "does not exclude the indexes of the other set",
  },
  {
    name: "next-sign-bit",
    find: "if (left !== 0) return i",
    replace: "if (left > 0) return i",
    description: "signed comparison: skips any block with bit 31 set",
  },
  {
    name: "minus-skips-one",
    find: "i = this.nextBeyond(other, i + 1)) yield i;",
    replace: "i = this.nextBeyond(other, i + 2)) yield i;",
    description: "skips the index after each result",
  },
  {
    name: "copy-without-count",
    find: "    set.#count = this.#count;\n",
    replace: "",
    description: "snapshots have a count of 0",
  },
  {
    name: "copy-without-second",
    find: "    set.#second = this.#second;\n",
    replace: "",
    description: "snapshots omit indexes 32 to 63",
  },
  {
    name: "snapshot-not-marked",
    find: "this.#shared = this.#rest !== NO_WORDS;",
    replace: "this.#shared = false;",
    description: "does not mark storage as shared, so later writes modify snapshots",
  },
  {
    name: "rest-too-short",
    find: "const words = Math.ceil(size / WORD_BITS) - INLINE_WORDS;",
    replace: "const words = Math.floor(size / WORD_BITS) - INLINE_WORDS;",
    description: "rounds the block count down, leaving no storage for the last indexes",
  },
  {
    name: "rest-wrong-offset",
    find: "else this.#rest[i - INLINE_WORDS] = word;",
    replace: "else this.#rest[i - 1] = word;",
    description: "off by one: blocks are written at the wrong offset",
  },
  {
    name: "second-written-as-first",
    find: "else if (i === 1) this.#second = word;",
    replace: "else if (i === 1) this.#first = word;",
    description: "typo: indexes 32 to 63 overwrite indexes 0 to 31",
  },
]);

export const BITSET_ON_THE_WIRE: readonly Mutant[] = inFile(
  "robots/secret/bitset.ts",
  [
    {
      name: "bytes-of-wrong-word",
      find: ">>> ((i & 3) * 8))",
      replace: ">>> ((i & 1) * 8))",
      description: "bytes 2 and 3 of each block repeat bytes 0 and 1",
    },
    {
      name: "bytes-cut-too-short",
      find: "for (let i = 0; i < length; i++) bytes[i]",
      replace: "for (let i = 0; i < length - 1; i++) bytes[i]",
      description: "off by one: drops the last nonzero byte",
    },
    {
      name: "bytes-rounded-down",
      find: "Math.min(bytesMax, Math.ceil(this.#size / 8)",
      replace: "Math.min(bytesMax, Math.floor(this.#size / 8)",
      description: "does not encode the last partial byte",
    },
    {
      name: "bytes-not-zero-kept",
      find: "while (length > 0 && byteAt(length - 1) === 0) length -= 1;",
      replace: "while (length > 0 && byteAt(length - 1) !== 0) length -= 1;",
      description: "inverted condition: trims trailing nonzero bytes",
    },
    {
      name: "read-rejects-last-byte",
      find: "if (bytes.length > Math.ceil(size / 8)",
      replace: "if (bytes.length > Math.floor(size / 8)",
      description: "off by one: rejects a valid summary as too long",
    },
    {
      name: "read-does-not-count",
      find: "      set.#count += popcount32(word);\n",
      replace: "",
      description: "decoded summaries have a count of 0",
    },
    {
      name: "read-three-bytes",
      find: " | ((bytes[at + 3] ?? 0) << 24);",
      replace: ";",
      description: "does not decode the fourth byte of each block",
    },
    {
      name: "read-counts-wrong-mask",
      find: "((v >>> 2) & 0x33333333)",
      replace: "((v >>> 2) & 0x13333333)",
      description: "typo in a popcount mask: some bits are not counted",
    },
    {
      name: "read-rejects-spare-one-too-early",
      find: "const spare = words * WORD_BITS - size;",
      replace: "const spare = words * WORD_BITS - size + 1;",
      description: "off by one: rejects a summary that contains the last index",
    },
  ],
  { wire: true },
);
