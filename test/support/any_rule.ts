/**
 * Generators (fast-check arbitraries) of message fault rules and partition rules for robots a, b
 * and c.
 *
 * @module
 */
import * as fc from "fast-check";
import type { PartitionRule, MessageRule, RuleKind } from "../../lib/faults/plan.ts";
import type { TestMessage } from "./fault_outcomes.ts";

export const ROBOTS: readonly string[] = ["a", "b", "c"];

const anyRobot = fc.constantFrom("a", "b", "c");
const anyRate = fc.double({ min: 0, max: 1, noNaN: true });
const anyMs = fc.nat(100);
const anyPeriod = fc.record({
  everyMs: fc.integer({ min: 20, max: 200 }),
  forMs: fc.integer({ min: 1, max: 20 }),
});
const anyScope = fc.record(
  {
    from: fc.uniqueArray(anyRobot, { minLength: 1 }),
    to: fc.uniqueArray(anyRobot, { minLength: 1 }),
    carrying: fc.constantFrom("summary" as const, "update" as const),
  },
  { requiredKeys: [] },
);

/** Generates rules of `kind` with the given fields. */
function rules<K extends RuleKind, F extends object>(
  kind: K,
  fields: fc.Arbitrary<F>,
): fc.Arbitrary<{ kind: K } & F> {
  return fields.map((given) => ({ kind, ...given }));
}

function scoped<K extends RuleKind, F extends object, S extends object>(
  kind: K,
  scope: fc.Arbitrary<S>,
  fields: fc.Arbitrary<F>,
): fc.Arbitrary<{ kind: K } & S & F> {
  return fc.tuple(scope, fields).map(([filters, given]) => ({ kind, ...filters, ...given }));
}

const rate = fc.record({ rate: anyRate });

/** Rules that drop or reject messages. */
export const anyDrop: fc.Arbitrary<MessageRule | PartitionRule> = fc.oneof(
  scoped("loss", anyScope, rate),
  scoped("saturate", anyScope, rate),
  scoped("burst-loss", anyScope, fc.record({ enterRate: anyRate, leaveRate: anyRate })),
  scoped("periodic-loss", anyScope, fc.record({ every: fc.integer({ min: 1, max: 5 }) })),
  scoped("oversize-loss", anyScope, fc.record({ bytesMax: fc.nat(64) })),
  fc.constant({ kind: "partition" as const, groups: [["a"], ["b"]] }),
  fc.constant({ kind: "cut" as const, from: ["a"], to: ["c"] }),
  fc.constantFrom("deaf" as const, "mute" as const).map((kind) => ({ kind, robots: ["a"] })),
  fc
    .record({
      kind: fc.constantFrom("halves", "isolate", "one-way", "bridge", "majorities-ring"),
      everyMs: fc.integer({ min: 20, max: 200 }),
    })
    .map(({ kind, everyMs }) => ({ kind: kind as "halves", everyMs })),
  rules("flapping", anyPeriod),
);

/** Rules that delay messages. */
export const anyDelay: fc.Arbitrary<MessageRule> = fc.oneof(
  scoped("delay", anyScope, fc.record({ rate: anyRate, delayMs: anyMs, jitterMs: anyMs })),
  scoped("reorder", anyScope, fc.record({ rate: anyRate, delayMs: anyMs })),
  scoped("exponential-delay", anyScope, fc.record({ rate: anyRate, meanMs: anyMs })),
  scoped(
    "pareto-delay",
    anyScope,
    fc.record({ rate: anyRate, minMs: anyMs, shape: fc.double({ min: 0.5, max: 5, noNaN: true }) }),
  ),
  scoped("clog", anyScope, anyPeriod),
);

const anyThrottle = scoped(
  "throttle",
  anyScope,
  fc.record({ messagesPerSec: fc.integer({ min: 1, max: 1000 }) }),
);

/** Rules that duplicate or corrupt messages. */
const anyChange: fc.Arbitrary<MessageRule> = fc.oneof(
  scoped(
    "duplicate",
    anyScope,
    fc.record({ rate: anyRate, copies: fc.integer({ min: 1, max: 16 }) }),
  ),
  scoped("replay", anyScope, fc.record({ rate: anyRate, delayMs: anyMs })),
  scoped("echo", anyScope, rate),
  scoped("corrupt", anyScope, fc.record({ rate: anyRate, bytes: fc.integer({ min: 1, max: 40 }) })),
  scoped("truncate", anyScope, rate),
  scoped("pad", anyScope, fc.record({ rate: anyRate, bytes: fc.integer({ min: 1, max: 40 }) })),
  scoped("blank", anyScope, fc.record({ rate: anyRate, bytes: fc.integer({ min: 1, max: 40 }) })),
  scoped("garbage", anyScope, rate),
);

/**
 * Generates rules whose effect on a message does not depend on when the rule became active. This
 * holds for every kind except `throttle`.
 */
export const anyWindowIndependentRule = fc.oneof(anyDrop, anyDelay, anyChange);

export const anyRule: fc.Arbitrary<MessageRule | PartitionRule> = fc.oneof(
  anyWindowIndependentRule,
  anyThrottle,
);

export const anyRules = fc.array(anyRule, { maxLength: 6 });

export const anyTraffic: fc.Arbitrary<TestMessage[]> = fc.array(
  fc.record({ from: anyRobot, to: anyRobot, atMs: fc.nat(1000), carriesUpdate: fc.boolean() }),
  { maxLength: 40 },
);
