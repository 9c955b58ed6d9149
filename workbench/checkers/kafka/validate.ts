/**
 * Rejects Kafka histories that the checks would misread. Jepsen looks only at completions and skips
 * whatever it cannot place in a log, which can hide a lost message.
 *
 * @module
 */
import { quote } from "../../../lib/format.ts";
import { isInteger } from "../../../lib/json.ts";
import { InvalidHistoryError, operationsOf } from "../history.ts";
import type { HistoryEvent, Json, Operation } from "../history.ts";
import { canonical, isList, isRecord, same } from "../json_values.ts";

/**
 * Checks that each completion agrees with its invocation, that offsets are integers, and that no
 * message is sent to a key twice. The history must have been parsed by `logOperationsOf`.
 *
 * @throws InvalidHistoryError for the first operation that breaks one of these rules.
 */
export function validateLogHistory(history: readonly HistoryEvent[]): void {
  const sent = new Set<string>();
  for (const operation of operationsOf(history)) {
    const { f, argument, value, invokedAt, completedAt } = operation;
    if (f === "send" || f === "poll" || f === "txn") validateInvocation(operation, sent);
    const at = completedAt === Infinity ? invokedAt : completedAt;
    if (!agrees(operation)) {
      const reason = `${f} was invoked with ${quote(argument)} but completed with ${quote(value)}`;
      throw new InvalidHistoryError(at, reason);
    }
    const wrong = offsetsOf(operation).find((offset) => !isInteger(offset));
    if (wrong !== undefined)
      throw new InvalidHistoryError(at, `an offset must be an integer, got ${quote(wrong)}`);
  }
}

type Step = readonly Json[];

function validateInvocation({ f, argument, invokedAt }: Operation, sent: Set<string>): void {
  for (const step of isList(argument) ? argument : [argument]) {
    const [kind, key = null, message = null] = isList(step) ? step : [];
    const isPoll = same(step, ["poll"]) || same(step, ["poll", null]);
    const isSend = same(step, ["send", key, message]) && !isList(message);
    if (!(isPoll || isSend) || (f !== "txn" && f !== kind)) {
      const forms = { send: '["send", key, message]', poll: '["poll"]' };
      const expected = f === "send" || f === "poll" ? forms[f] : `${forms.send} or ${forms.poll}`;
      const reason = `each step of ${f} must be ${expected}, got ${quote(step)}`;
      throw new InvalidHistoryError(invokedAt, reason);
    }
    if (isPoll) continue;
    if (sent.has(canonical(step))) {
      const reason = `messages must be unique, but ${quote(message)} was already sent to key ${quote(key)}`;
      throw new InvalidHistoryError(invokedAt, reason);
    }
    sent.add(canonical(step));
  }
}

function agrees({ f, type, argument, value }: Operation): boolean {
  switch (f) {
    case "send":
    case "poll":
    case "txn":
      return same(argument, (value as readonly Step[]).map(asInvoked(argument)));
    case "assign":
    case "subscribe": {
      const keys = isRecord(value) ? Object.keys(value) : (value as readonly string[]);
      const invoked = new Set(isList(argument) ? argument : [argument]);
      return invoked.size === new Set(keys).size && keys.every((key) => invoked.has(key));
    }
    case "commit_offsets":
      return same(argument, value);
    case "list_committed_offsets":
      return type === "ok" || same(argument, value);
    default:
      return true;
  }
}

/** Returns a function that removes the result from a completed step, for comparison. */
function asInvoked(argument: Json): (step: Step, at: number) => Json {
  return (step, at) => {
    const [kind, , record] = step;
    if (kind === "send") return isPair(record) ? step.with(2, record[1]!) : step;
    const invoked = (argument as readonly Step[])[at];
    const pairs = Object.values(step[1] ?? {}).flat() as Json[];
    return invoked?.[0] === "poll" && step.length <= 2 && pairs.every(isPair) ? invoked : step;
  };
}

/** Returns the offsets in a result. Only a send may leave its offset out. */
function offsetsOf({ f, value }: Operation): Json[] {
  if (f === "crash" || f === "debug-topic-partitions") return [];
  if (isRecord(value)) return Object.values(value);
  return (value as readonly Json[]).filter(isList).flatMap(([kind, polled, record]) => {
    if (kind === "send") return isPair(record) && record[0] !== null ? [record[0]!] : [];
    return (Object.values(polled ?? {}).flat() as Step[]).map(([offset]) => offset!);
  });
}

function isPair(value: Json | undefined): value is Step {
  return isList(value) && value.length === 2;
}
