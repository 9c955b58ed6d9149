/**
 * A sample run configuration for tests.
 *
 * @module
 */
import { ownRelease } from "../../coordinator/host/release.ts";
import type { RunConfig, RunEnd } from "../../robots/redis/run_config.ts";
import { DEFAULT_PROTOCOL } from "../../robots/protocols/choice.ts";
import { plainSettings } from "../../robots/settings.ts";
import { RunTally } from "../../coordinator/progress/run_tally.ts";
import { factsOf, type FinishedRun } from "../../coordinator/results/run_facts.ts";
import { NO_FAULTS } from "../../lib/faults/plan.ts";
import type { RealRunFacts } from "../../results/facts.ts";
import type { RunResult } from "../../results/run_result.ts";

export const RUN_CONFIG: RunConfig = {
  ...ownRelease(),
  ...plainSettings({ seed: "7", robots: 2 }, "real"),
  timeoutMs: 60_000,
  protocol: DEFAULT_PROTOCOL,
  secret: { wordCount: 3, bytes: 9, sha256: "ab" },
};

/** Returns the facts of a run of {@linkcode RUN_CONFIG} that has no events, and by default is won. */
export function finishedFacts(fields: Partial<FinishedRun> = {}): RealRunFacts {
  return factsOf({
    ...RUN_CONFIG,
    run: "x",
    plan: NO_FAULTS,
    tally: new RunTally(["r1", "r2"]),
    end: { cause: "won" },
    startedAtMs: 1000,
    startup: { durationMs: 2500, absent: [] },
    endedAtMs: 3000,
    ...fields,
  });
}

/** Replaces fields of a run's result, and what is wrong with its file. */
export function withResult(
  facts: RealRunFacts,
  fields: Partial<RunResult>,
  errors: string[] = [],
): RealRunFacts {
  const result = { ...facts.real.result, ...fields };
  const { ending } = result;
  const cause = ({ "timed-out": "timeout", failed: "error" } as Record<string, string>)[
    ending.kind
  ];
  const end = {
    cause: cause ?? ending.kind,
    ...("reason" in ending && { reason: ending.reason }),
  } as RunEnd;
  return { ...facts, result, real: { ...facts.real, result, end, errors } };
}
