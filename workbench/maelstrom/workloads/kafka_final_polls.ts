/**
 * Describes how the final polls of a kafka history ended. If they did not read the logs to the end,
 * a message that was never polled may still be there.
 *
 * @module
 */
import { formatThousands, pluralize } from "../../../lib/format.ts";
import type { HistoryEvent } from "../../checkers/history.ts";
import { same } from "../../checkers/json_values.ts";
import { type LogOperation, logOperationsOf } from "../../checkers/kafka/operations.ts";
import { TIMED_OUT } from "../clients/clients.ts";
import { formatOperationError } from "../format.ts";

/** A fact about the final polls. */
export interface FinalPollNote {
  readonly text: string;
  /** History index of a poll that shows the fact. */
  readonly at: number;
}

/** Counts the unsuccessful final polls, if any, as in `4 of 6 final polls timed out`. */
export function describeFailedPolls(history: readonly HistoryEvent[]): FinalPollNote | undefined {
  const polls = finalPollsOf(history);
  const failed = polls.filter(({ type }) => type !== "ok");
  // Timeouts take precedence, because a few of them use up the time of the final phase.
  const example = failed.find(({ at }) => history[at]!.error === TIMED_OUT) ?? failed[0];
  if (example === undefined) return undefined;
  const outcome = formatOutcome(history[example.at]!);
  const alike = failed.filter(({ at }) => formatOutcome(history[at]!) === outcome);
  const share = `${formatThousands(alike.length)} of ${pluralize(polls.length, "final poll")}`;
  const otherCount = failed.length - alike.length;
  const others = otherCount > 0 ? `, and ${formatThousands(otherCount)} more did not succeed` : "";
  return { text: `${share} ${outcome}${others}`, at: example.at };
}

/** Returns a note if every process was still advancing through the logs in its last final poll. */
export function describeUnfinishedPolls(
  history: readonly HistoryEvent[],
): FinalPollNote | undefined {
  const polls = finalPollsOf(history);
  const areAdvancing = [...Map.groupBy(polls, ({ process }) => process).values()].every((own) => {
    const [previous, last] = own.slice(-2);
    return (
      last !== undefined &&
      [...last.polled.values()].some(({ length }) => length > 0) &&
      !same(history[previous!.at]!.value, history[last.at]!.value)
    );
  });
  if (polls.length === 0 || !areAdvancing) return undefined;
  return { text: "the final polls ended while still returning messages", at: polls.at(-1)!.at };
}

/**
 * Returns the polls that are marked as final. Maelstrom marks none, so the fallback is the polls
 * after the last send. Its final phase starts with a `crash` of each client, which separates that
 * phase from the last polls of the main phase.
 */
function finalPollsOf(history: readonly HistoryEvent[]): LogOperation[] {
  const operations = logOperationsOf(history);
  const polls = operations.filter(({ hasPoll }) => hasPoll);
  const marked = polls.filter(({ final }) => final);
  if (marked.length > 0) return marked;
  const lastSendAt = operations.reduce(
    (last, { sent, at }) => (sent.size > 0 ? Math.max(last, at) : last),
    -1,
  );
  const crash = operations.find(({ f, invokedAt }) => f === "crash" && invokedAt > lastSendAt);
  return polls.filter(({ invokedAt }) => invokedAt > (crash?.invokedAt ?? lastSendAt));
}

/** Describes how an unsuccessful poll ended, given its last event. */
function formatOutcome({ type, error }: HistoryEvent): string {
  if (type === "invoke") return "never completed";
  if (error === TIMED_OUT) return "timed out";
  return error === undefined ? "did not succeed" : `ended with ${formatOperationError(error)}`;
}
