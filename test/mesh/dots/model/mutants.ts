/**
 * Planted bugs that the exhaustive check must detect.
 *
 * @module
 */
import { inFile, type Mutant } from "../../../simulation/mutants/mutant.ts";

export const MUTANTS: readonly Mutant[] = [
  ...inFile("mesh/dots/dot_store.ts", [
    {
      name: "resurrect-saved-entry",
      description:
        "The removal of an entry that is in the journal, but not committed, is not recorded.",
      find: "writer !== this.writer || seq <= this.#savedSeq",
      replace: "seq <= this.context.get(writer)",
    },
    {
      name: "causality-saved-dot-gains-dependencies",
      description: "A commit claims dependencies that the journal's copy of the same dot lacks.",
      find: "requiredContext(this.#lastSave) : this.#heads",
      replace: "this.#heads : this.#heads",
    },
    {
      name: "loss-gap-in-context",
      description: "A delta is merged although the previous one is missing.",
      find: "requires <= this.context.get(writer)",
      replace: "requires <= this.context.get(writer) + 1",
    },
    {
      name: "loss-after-collection",
      description: "The complete list of removals includes each writer's newest entry.",
      find: "this.#entriesIn(writer, [1, seq])",
      replace: "this.#entriesIn(writer, [1, seq - 1])",
    },
    {
      name: "loss-coalesced-writes",
      description: "A commit contains only the last of its writes.",
      find: "this.#entriesIn(writer, [requires + 1, seq]);\n    const delta",
      replace: "this.#entriesIn(writer, [seq, seq]);\n    const delta",
    },
    {
      name: "resurrection-seen-entry",
      description: "An entry is accepted although its dot is in the context.",
      find: "entry.seq > seenSeq",
      replace: "this.#entriesIn(writer, [entry.seq, entry.seq]).length === 0",
    },
    {
      name: "resurrection-delete-without-dot",
      description: "A delete does not advance the context.",
      find: "this.#lastSeq += 1;",
      replace: "",
    },
    {
      name: "resurrection-removal-not-relayed",
      description: "A replica keeps no tombstone for an entry that it never stored.",
      find: "range[1] > seenSeq ||",
      replace: "",
    },
    {
      name: "causality-missing-dependency",
      description: "A commit does not depend on other writers.",
      find: "requires: head",
      replace: "requires: 0",
    },
    {
      name: "causality-concurrent-head-dropped",
      description: "A delta replaces a head that it does not depend on.",
      find: "requires >= versionOf(this.#heads, writer)",
      replace: "true",
    },
  ]),
  ...inFile("mesh/dots/tombstones.ts", [
    {
      name: "resurrection-after-collection",
      description: "A peer that missed dropped tombstones receives only the retained ones.",
      find: "exceedsVersions(this.#horizon, context)",
      replace: "false",
    },
  ]),
  ...inFile("mesh/dots/partial_delta.ts", [
    {
      name: "loss-omitted-entry-missing",
      description: "A resumed reply is merged although an omitted entry was never received.",
      find: "this.#retain(writer, (entry) => entry.seq < seq);",
      replace: "continue;",
    },
    {
      name: "resurrection-kept-entry",
      description: "A resumed reply does not say which of the kept entries were removed.",
      find: "yield* findGaps([requires + 1, seq], entries);",
      replace: "",
    },
  ]),
  ...inFile("mesh/dots/contribution.ts", [
    {
      name: "double-count-baseline-ignored",
      description: "A concurrent increment counts the amounts before a reset again.",
      find: "a[2] >= b[2] ? a : b",
      replace: "a[0] >= b[0] ? a : b",
    },
    {
      name: "double-count-siblings-added",
      description: "Two versions of one contribution are added up.",
      find: "return [version, total, baselineVersion, baselineTotal];",
      replace: "return [version, a[1] + b[1], baselineVersion, baselineTotal];",
    },
    {
      name: "loss-baseline-version-reused",
      description: "An old reset is subtracted from a total that has restarted from zero.",
      find: "[version + 2, amount, version + 1, 0]",
      replace: "[version + 1, amount, version, 0]",
    },
  ]),
];

export const RENEWAL_MUTANTS: readonly Mutant[] = inFile("mesh/expiry/renewals.ts", [
  {
    name: "revival-touch-rewrites",
    description: "A touch writes the value again, and so undoes a concurrent delete or update.",
    find: "this.#effects.write(keyOf(target), RENEWAL, new TargetExpiry(target));",
    replace: "this.#effects.write(target.key, String(target.value), expiry);",
  },
  {
    name: "loss-renewal-ignored",
    description: "A peer's renewal does not extend the value.",
    find: "if (entry.expiry !== undefined) this.#extend(target, entry.expiry);",
    replace: "",
  },
  {
    name: "divergence-eviction-not-revoked",
    description: "A value that one replica has evicted stays on the replica that renewed it.",
    find: "if (isRevoked(entries)) this.#revoked.add(key);",
    replace: "",
  },
]);

export const ROLL_CALL_MUTANTS: readonly Mutant[] = inFile("mesh/expiry/roll_call.ts", [
  {
    name: "loss-roster-ignored",
    description: "A roll call relies on the member list, which a new process does not have.",
    find: "new Set(this.#effects.roster())",
    replace: "new Set<string>()",
  },
  {
    name: "loss-majority-suffices",
    description: "A roll call releases all values once most nodes have answered.",
    find: "this.#latestHorizonOf(absentIds)",
    replace: "this.#latestHorizonOf(absentIds.length > answeredIds.length ? absentIds : [])",
  },
  {
    name: "loss-horizon-never-moves",
    description: "A node does not announce that it has values beyond its horizon.",
    find: "newestMs + HORIZON_MARGIN_MS <= this.#ownHorizonMs",
    replace: "true",
  },
  {
    name: "loss-write-passes-horizons",
    description: "A write after a quiet period leaves the horizons of its recipients behind.",
    find: "this.#raiseHorizon(id, timestampMs + HORIZON_MARGIN_MS);",
    replace: "void id;",
  },
  {
    name: "loss-view-never-changes",
    description: "No value counts as one that an absent node may have.",
    find: "Number(hasViewChanged)",
    replace: "0",
  },
  {
    name: "leak-departed-member-awaited",
    description: "Values are held for a member that has left and is off the roster.",
    find: 'if (status !== "left") absent.add(id);',
    replace: "absent.add(id);",
  },
]);
