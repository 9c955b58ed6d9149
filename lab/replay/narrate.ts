/**
 * Formats simulation steps as a human-readable trace.
 *
 * @module
 */
import { pluralize, quote, ranges } from "../../lib/format.ts";
import { describeRule } from "../../lib/faults/describe.ts";
import { MESSAGE_RULES } from "../../lib/faults/message_rules.ts";
import { type FaultPlan, isMessageRule } from "../../lib/faults/plan.ts";
import type { MessageStep, SimulationStep } from "../simulator/step.ts";
import { listObserved } from "../../lib/gossip/observation.ts";
import { robotName } from "../../lib/ids.ts";

/** Messages are truncated to this length. */
const VALUE_CHARS_MAX = 200;

/** Width of the timestamp column; fits 99 s at microsecond precision. */
const TIME_COLUMNS = 10;

/** Formats a step as one timestamped line. */
export function narrate(step: SimulationStep, plan: FaultPlan): string {
  return `${step.atMs.toFixed(3).padStart(TIME_COLUMNS)} ms  ${describeStep(step, plan)}`;
}

/** Formats a protocol's JSON text, which is cut if it is long. */
export function formatJson(text: string): string {
  return quote(JSON.parse(text), VALUE_CHARS_MAX);
}

function describeStep(step: SimulationStep, plan: FaultPlan): string {
  switch (step.kind) {
    case "generation-started":
      return `${robotName(step.robot)} starts generation ${step.generation}${step.knows === undefined ? "" : ` and knows ${formatKnown(step.knows)}`}${step.state === undefined ? "" : `; it has persisted ${formatJson(step.state)}`}`;
    case "generation-ended":
      return `${robotName(step.robot)} crashes: ${step.rule === undefined ? step.reason : formatRule(step.rule, plan)}`;
    case "crash-stopped":
      return `${robotName(step.robot)} is down for good`;
    case "ticked":
      return `${robotName(step.robot)} ticks`;
    case "tick-lost":
      return `${robotName(step.robot)} misses a tick`;
    case "timer-fired":
      return `${robotName(step.robot)} runs a timer of ${Number(step.delayMs.toFixed(3))} ms`;
    case "persisted":
      return `${robotName(step.robot)} ${step.state === undefined ? "loses what it has persisted" : `persists ${formatJson(step.state)}`}`;
    case "reported":
      return `${robotName(step.robot)} reports ${formatJson(step.report)}`;
    case "sent":
      return `${robotName(step.robot)} sends ${robotName(step.peer)} ${formatMessage(step)}${step.isSizeDeclared ? `, declared as ${pluralize(step.bytes!, "byte")}` : ""}`;
    case "lost":
      return `${formatRoute(step)} is dropped: ${step.rule === undefined ? "the observer's partition" : formatRule(step.rule, plan)}`;
    case "rejected":
      return `${formatRoute(step)} is rejected: ${formatRule(step.rule, plan)}`;
    case "overflowed":
      return `${robotName(step.peer)}'s inbox is full: ${step.messageId} from ${robotName(step.robot)} is rejected`;
    case "undelivered":
      return `${robotName(step.peer)} is down: ${step.messageId} from ${robotName(step.robot)} is lost`;
    case "unsent":
      return `${step.messageId} from ${robotName(step.robot)} to ${robotName(step.peer)} is dropped: ${step.reason}`;
    case "altered": {
      const rule = plan.rules[step.rule];
      const effect = rule && isMessageRule(rule) ? MESSAGE_RULES[rule.kind].fault : "altered";
      return `${formatRoute(step)} is ${effect}${step.count > 1 ? ` (${step.count} copies)` : ""}: ${formatRule(step.rule, plan)}`;
    }
    case "received":
      return `${robotName(step.robot)} receives ${formatLabel(step)} from ${robotName(step.peer)}`;
    case "published":
      return `${robotName(step.robot)} publishes word ${step.word}`;
    case "learned":
      return `${robotName(step.robot)} now knows ${formatKnown(step.knows ?? [])}`;
    case "refused":
      return `${robotName(step.robot)} rejects ${step.messageId} from ${robotName(step.peer)}: ${step.reason}`;
    case "noted":
      return step.robot < 0 ? step.text : `${robotName(step.robot)} ${step.text}`;
    case "stopped":
      return `${robotName(step.robot)} has shut down`;
    case "converged":
      return `${robotName(step.robot)} knows every word`;
    case "done":
      return `${robotName(step.robot)} reports done`;
    case "claimed":
      return `${robotName(step.robot)} claims the winner key: ${step.result}`;
    case "wrote":
      return `${robotName(step.robot)} writes the file, ${step.bytes} bytes`;
    case "forgot-share":
      return `${robotName(step.robot)} permanently loses its share`;
    case "store-forgot":
      return "the store loses the winner key";
    case "paused":
      return `${robotName(step.robot)} pauses${step.rule === undefined ? "" : `: ${formatRule(step.rule, plan)}`}`;
    case "resumed":
      return `${robotName(step.robot)} resumes`;
    case "healed":
      return "all faults end";
    case "observed":
      return `round ${step.round} is observed: ${listObserved(step.values)}`;
    case "violated":
      return `VIOLATION${step.robot < 0 ? "" : ` at ${robotName(step.robot)}`}: ${step.checker}: ${step.what}`;
    default:
      return step satisfies never;
  }
}

/** Formats the content of a message. */
function formatMessage(step: MessageStep): string {
  if ("content" in step) return `${quote(step.content, VALUE_CHARS_MAX)} (${step.messageId})`;
  const { messageId, summary, update, wantsUpdate, offersUpdate, name, data } = step;
  const parts = name === undefined ? [] : [`"${name}"`];
  if (summary !== undefined)
    parts.push(`${name === undefined ? "summary" : "indexes"} ${formatIndexes(summary)}`);
  if (wantsUpdate) parts.push("request");
  if (offersUpdate) parts.push("offer");
  if (update !== undefined) parts.push(`words ${formatIndexes(update)}`);
  if (data !== undefined) parts.push(`data ${formatJson(data)}`);
  return `${parts.join(", ") || "nothing"} (${messageId})`;
}

function formatRoute(step: MessageStep): string {
  return `${formatLabel(step)} from ${robotName(step.robot)} to ${robotName(step.peer)}`;
}

/** Formats the ID of a message, after its name if it has one. */
function formatLabel(step: MessageStep): string {
  return "name" in step ? `"${step.name}" ${step.messageId}` : step.messageId;
}

/**
 * Describes the rule that caused a step. The rule's time window is omitted, because the step has its
 * own time and the faults may end before the window does.
 */
function formatRule(index: number, { rules }: FaultPlan): string {
  const found = rules[index];
  if (found === undefined) return `rule ${index + 1}`;
  const { afterMs: _afterMs, untilMs: _untilMs, ...untimed } = found;
  const rule = untimed.kind === "crash-stop" ? { ...untimed, jitterMs: 0 } : untimed;
  return `rule ${index + 1}, ${describeRule(rule)}`;
}

/** Names the unit, because "knows 0" would read as a count instead of an index. */
function formatKnown(words: readonly number[]): string {
  if (words.length === 0) return "nothing";
  return `${words.length === 1 ? "word" : "words"} ${ranges(words)}`;
}

function formatIndexes(words: readonly number[]): string {
  return words.length === 0 ? "nothing" : ranges(words);
}
