/**
 * The `echo` workload: clients send a payload and expect the node to return it unchanged.
 *
 * @module
 */
import { randomBelow } from "../../../lib/random.ts";
import { echo as findEchoErrors, type EchoError } from "../../checkers/echo.ts";
import type { HistoryEvent, CheckMode } from "../../checkers/history.ts";
import type { TestPlan } from "../plan.ts";
import { CLIENT_TIMEOUT_MS, isCutOff } from "../clients/clients.ts";
import { formatOperationError } from "../format.ts";
import type { Client, Anomaly, Workload, WorkloadResult } from "../workload.ts";
import { anything, validateResponse } from "./response_schema.ts";
import { eventsOf, runChecker, limitProblems } from "./verdicts.ts";
import { formatProcessAt } from "./format.ts";
import { quote } from "../../../lib/format.ts";

/** Number of distinct payloads, as in Maelstrom. */
const PAYLOAD_COUNT = 128;

export function echo({ checkMode }: TestPlan): Workload {
  return {
    name: "echo",
    newClient: () => CLIENT,
    source: () => ({
      next: (_, random) => ({
        f: "echo",
        value: `Please echo ${randomBelow(random, PAYLOAD_COUNT)}`,
      }),
    }),
    idempotent: [],
    check: (history) => runChecker(() => checkEcho(history, checkMode)),
  };
}

const CLIENT: Client = {
  *perform({ value }) {
    const body = yield { type: "echo", echo: value };
    // Record the entire response body for the checker, as Maelstrom does.
    return { type: "ok", value: validateResponse(body, "echo_ok", { echo: anything }) };
  },
};

/** Checks a history of `echo` operations. A node that is killed or paused need not respond. */
export function checkEcho(history: readonly HistoryEvent[], checkMode: CheckMode): WorkloadResult {
  const { valid, errorCount, errors } = findEchoErrors(history, checkMode, isCutOff);
  const all = errors.map((error) => problemOf(history, error));
  const problems = limitProblems("wrong-echo", errorCount, all);
  if (valid === "unknown")
    problems.push({ anomaly: "nothing-asked", what: "no echo requests were sent", events: [] });
  return {
    valid,
    results: {
      "valid?": valid,
      errors: errors.map(({ expected, received }) => [
        "Expected a message with :echo",
        expected,
        "But received",
        received,
      ]),
    },
    problems,
  };
}

function problemOf(
  history: readonly HistoryEvent[],
  { operation, expected, received, type }: EchoError,
): Anomaly {
  const request = `${formatProcessAt(history, operation)} sent ${quote(expected)}`;
  const events = eventsOf(history, operation);
  return {
    anomaly: "wrong-echo",
    what: `${request} and got ${type === "ok" ? quote(received) : describeFailure(history[events[1]!])}`,
    events,
    value: expected,
  };
}

/** Describes the error or timeout that ended an echo operation. */
function describeFailure(end: HistoryEvent | undefined): string {
  const error = end?.error;
  if (error === undefined) return end?.type === "fail" ? "an error" : "no response";
  if (error === "net-timeout") return `no response within ${CLIENT_TIMEOUT_MS / 1000} s`;
  return formatOperationError(error);
}
