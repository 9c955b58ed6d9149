/**
 * Mutants of `SecretReplica`, its word storage and the code that finds which words a peer is
 * missing.
 *
 * @module
 */
import { inFile, type Mutant } from "./mutant.ts";

const MAP = "robots/secret/write_once_map.ts";
const REPLICA = "robots/secret/secret_replica.ts";

export const REPLICA_MUTANTS: readonly Mutant[] = [
  ...inFile(MAP, [
    {
      name: "map-known-is-added",
      find: 'return this.agrees(entry) ? "same" : "conflict";',
      replace: 'return this.agrees(entry) ? "added" : "conflict";',
      description: "reports duplicate words as new, which restarts the quiet period",
    },
    {
      name: "map-added-is-same",
      find: 'return "added";',
      replace: 'return "same";',
      description: "reports new words as duplicates, so robots finish too early",
    },
    {
      name: "map-put-by-count",
      find: "this.#common[entry.index] = copyIfView(entry);",
      replace: "this.#common[this.#known.count] = copyIfView(entry);",
      description: "stores a word by insertion order instead of by index",
    },
    {
      name: "map-marks-only",
      find: "if (common === undefined) this.#common[entry.index] = copyIfView(entry);",
      replace: "if (common === undefined) return 'added';",
      description: "reports a word as added without storing it",
    },
    {
      name: "map-entries-without-last",
      find: "for (const index of this.#known.values()) yield this.get(index)!;",
      replace:
        "for (const index of this.#known.values()) if (index < this.#known.size - 1) yield this.get(index)!;",
      description: "off by one: iteration omits the last word",
    },
  ]),
  ...inFile(
    MAP,
    [
      {
        name: "map-accepts-conflict",
        find: "return present === undefined || present === entry || equalBytes(present.value, entry.value);",
        replace: "return true;",
        description: "accepts a conflicting word",
      },
    ],
    { setup: "conflict" },
  ),
  ...inFile(
    "lib/bytes.ts",
    [
      {
        name: "map-compares-length-only",
        find: "for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;",
        replace: "",
        description: "words of the same length count as equal",
      },
      {
        name: "map-compares-beginning-only",
        find: "  if (a.length !== b.length) return false;\n  for (let i = 0; i < a.length; i++)",
        replace: "  for (let i = 0; i < Math.min(a.length, b.length); i++)",
        description: "a truncated word compares equal to the original",
      },
      {
        name: "map-skips-first-byte",
        find: "for (let i = 0; i < a.length; i++) if (a[i]",
        replace: "for (let i = a.length; i < a.length; i++) if (a[i]",
        description: "the comparison loop never runs",
      },
    ],
    { setup: "conflict" },
  ),
  ...inFile("robots/secret/bitset_digest.ts", [
    {
      name: "digest-skips-first",
      find: "let index = local.nextBeyond(remote, 0);",
      replace: "let index = local.nextBeyond(remote, 1);",
      description: "off by one: word 0 is never sent",
    },
    {
      name: "digest-skips-neighbor",
      find: "index = local.nextBeyond(remote, index + 1)",
      replace: "index = local.nextBeyond(remote, index + 2)",
      description: "skips the word after each selected word",
    },
    {
      name: "digest-limit-in-kib",
      find: "bytes > bytesMax) break;",
      replace: "bytes > bytesMax / 1024) break;",
      description: "unit error: the update size limit is 1,024 times too small",
    },
    {
      name: "digest-limit-one-less",
      find: "bytes > bytesMax) break;",
      replace: "bytes >= bytesMax) break;",
      description: "off by one: truncates an update that fits exactly",
    },
    {
      name: "digest-checks-too-late",
      find: "    if (picked.length > 0 && bytes > bytesMax) break;\n    picked.push(index);\n",
      replace: "    picked.push(index);\n    if (bytes > bytesMax) break;\n",
      description: "updates exceed the size limit by one word",
    },
    {
      name: "digest-without-limit",
      find: "    if (picked.length > 0 && bytes > bytesMax) break;\n",
      replace: "",
      description: "ignores the update size limit",
    },
    {
      name: "digest-one-at-a-time",
      find: "    picked.push(index);\n",
      replace: "    picked.push(index);\n    break;\n",
      description: "only the first missing word is sent",
    },
    {
      name: "digest-swapped",
      find: "let index = local.nextBeyond(remote, 0);",
      replace: "let index = remote.nextBeyond(local, 0);",
      description: "swaps the local and remote sets",
    },
  ]),
  ...inFile(REPLICA, [
    {
      name: "replica-empty-update",
      find: "    if (indexes.length === 0) return undefined;\n",
      replace: "",
      description: "sends an empty update if the peer is missing nothing",
    },
    {
      name: "replica-omits-framing",
      find: "const WORD_OVERHEAD_BYTES_MAX = 14;",
      replace: "const WORD_OVERHEAD_BYTES_MAX = 0;",
      description: "ignores framing overhead when sizing an update",
    },
    {
      name: "replica-position-for-index",
      find: "return indexes.map((index) => this.#words.get(index)!);",
      replace: "return indexes.map((_, index) => this.#words.get(index)!);",
      description: "uses the list position instead of the word index",
    },
    {
      name: "replica-lacks-swapped",
      find: "return remote.exceeds(this.#known);",
      replace: "return this.#known.exceeds(remote);",
      description: "swaps the local and remote sets",
    },
    {
      name: "replica-lacks-by-count",
      find: "return remote.exceeds(this.#known);",
      replace: "return remote.count > this.#known.count;",
      description: "compares word counts instead of word sets",
    },
    {
      name: "replica-lacks-until-complete",
      find: "return remote.exceeds(this.#known);",
      replace: "return !this.#known.full;",
      description: "requests updates from peers that have no new words",
    },
    {
      name: "replica-omits-last-word",
      find: "for (const word of update) if (this.#words.put(word)",
      replace: "for (const word of update.slice(0, -1)) if (this.#words.put(word)",
      description: "off by one: does not merge the last word of an update",
    },
    {
      name: "replica-omits-first-word",
      find: "for (const word of update) if (this.#words.put(word)",
      replace: "for (const word of update.slice(1)) if (this.#words.put(word)",
      description: "off by one: does not merge the first word of an update",
    },
    {
      name: "replica-one-word-is-duplicate",
      find: "return items > 0 ?",
      replace: "return items > 1 ?",
      description: "off by one: reports an update with one new word as a duplicate",
    },
    {
      name: "replica-always-applied",
      find: 'return items > 0 ? { kind: "applied", items } : { kind: "known" };',
      replace: 'return { kind: "applied", items };',
      description: "reports duplicate updates as new, which restarts the quiet period",
    },
    {
      name: "replica-total-one-less",
      find: "total: this.#wordCount }",
      replace: "total: this.#wordCount - 1 }",
      description: "off by one: reports completion with one word missing",
    },
    {
      name: "replica-size-for-count",
      find: "known: this.#known.count,",
      replace: "known: this.#known.size,",
      description: "uses the capacity as the count, so the replica is always complete",
    },
    {
      name: "replica-reads-over-itself",
      find: "      end += value.length;\n",
      replace: "",
      description: "every word is written to the beginning of the file",
    },
    {
      name: "replica-file-too-long",
      find: "let length = 0;",
      replace: "let length = 1;",
      description: "off by one: appends a zero byte to the file",
    },
  ]),
  ...inFile(
    REPLICA,
    [
      {
        name: "replica-merges-before-checking",
        find: "for (const word of update) this.#assertNoConflict(word, source);",
        replace:
          "for (const word of update) { this.#assertNoConflict(word, source); this.#words.put(word); }",
        description: "partially merges an update that has a conflict",
      },
      {
        name: "replica-does-not-check",
        find: "    for (const word of update) this.#assertNoConflict(word, source);\n",
        replace: "",
        description: "silently ignores conflicts",
      },
      {
        name: "replica-checks-first-only",
        find: "for (const word of update) this.#assertNoConflict(word, source);",
        replace: "for (const word of update.slice(0, 1)) this.#assertNoConflict(word, source);",
        description: "checks only the first word of an update for conflicts",
      },
    ],
    { setup: "conflict" },
  ),
  ...inFile(
    REPLICA,
    [
      {
        name: "replica-summary-not-copied",
        find: "return this.#known.snapshot();",
        replace: "return this.#known;",
        description: "sends the live bitset, so a summary can change in flight",
      },
    ],
    { wire: true },
  ),
];
