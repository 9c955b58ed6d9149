/**
 * Describes how a value propagated and why some nodes never received it.
 *
 * @module
 */
import type { Json, Operation } from "../../checkers/history.ts";
import { identityOf, isList } from "../../checkers/json_values.ts";
import { clipJson } from "../format.ts";
import { formatTimestamp } from "../../clock/clock.ts";
import { formatList, times } from "../../../lib/format.ts";
import type { FaultEvent } from "../network/fault_schedule.ts";
import { isClient } from "../record/net_tally.ts";
import type { RunRecord } from "../record/record.ts";
import type { LinkTraffic, Loss, ValuePath } from "./failure_path.ts";
import { findKill } from "./failure_faults.ts";

/** Maximum number of senders listed per node. */
const SENDERS_MAX = 6;
/** Maximum number of nodes described individually. */
const NODES_MAX = 4;

export interface PathContext {
  readonly value: Json;
  readonly path: ValuePath;
  readonly record: RunRecord;
  readonly operations: readonly Operation[];
}

/**
 * Describes how a value traveled through the cluster. Returns no lines if no client request
 * contained the value.
 */
export function pathLines(context: PathContext): string[] {
  const { path, record } = context;
  const { learned, legs } = path;
  const origins = learned.filter(({ from }) => isClient(from));
  if (origins.length === 0) return [];
  const missing = record.plan.nodes.filter((node) => !learned.some((each) => each.node === node));
  const lines = origins
    .slice(0, NODES_MAX)
    .map(({ node, atNs }) => `${node} received it from a client at ${formatTimestamp(atNs)}`);
  if (legs.length === 0 && missing.length > 0) {
    const all = record.plan.nodes.length === 1 ? "" : `: ${formatList(missing)} never received it`;
    lines.push(`no later message contains it as a JSON value${all}`);
  } else {
    lines.push(...forwardingLines(path), ...missingNodeLines(missing, context));
  }
  lines.push(...lastReads(context));
  if (path.isTruncated) lines.push("(trace truncated at the event limit)");
  return lines;
}

/** Lists the first delivery to each node, grouped by sender. */
function forwardingLines({ learned }: ValuePath): string[] {
  const bySender = new Map<string, string[]>();
  for (const { node, from, atNs } of learned)
    if (!isClient(from)) bySender.getOrInsert(from, []).push(`${node} (${formatTimestamp(atNs)})`);
  const lines = [...bySender].map(
    ([from, nodes]) => `${from} forwarded it to ${formatList(nodes)}`,
  );
  if (lines.length <= NODES_MAX) return lines;
  return [...lines.slice(0, NODES_MAX), `and ${lines.length - NODES_MAX} other nodes forwarded it`];
}

/** Describes the nodes that never received the value, grouped by cause. */
function missingNodeLines(missing: readonly string[], { path, record }: PathContext): string[] {
  const byReason = new Map<string, string[]>();
  for (const node of missing) {
    const attempts = path.legs.filter(({ to }) => to === node);
    const descriptions = attempts
      .slice(0, SENDERS_MAX)
      .map((traffic) => formatAttempt(traffic, record.faultEvents));
    const reason = descriptions.join("; ");
    byReason.set(reason, [...(byReason.get(reason) ?? []), node]);
  }
  const lines = [...byReason].map(([reason, nodes]) =>
    reason === ""
      ? `it was never sent to ${formatList(nodes)}`
      : `${formatList(nodes)} never received it: ${reason}`,
  );
  if (lines.length <= NODES_MAX) return lines;
  const others = [...byReason.values()].slice(NODES_MAX).flat();
  return [...lines.slice(0, NODES_MAX), `${formatList(others)} also never received it`];
}

function formatAttempt(
  { from, sent, lost }: LinkTraffic,
  faultEvents: readonly FaultEvent[],
): string {
  const outcomes = lost.map(
    (loss) => `${loss.count === sent ? "" : `${loss.count} `}${formatLoss(loss, faultEvents)}`,
  );
  const pending = sent - lost.reduce((sum, { count }) => sum + count, 0);
  if (pending > 0)
    outcomes.push(`${pending === sent ? "" : `${pending} `}still in flight when the run ended`);
  return `${from} sent it ${times(sent)}, ${outcomes.join(", ")}`;
}

function formatLoss({ reason, count, firstNs }: Loss, faultEvents: readonly FaultEvent[]): string {
  const when = `${count === 1 ? "at" : "first at"} ${formatTimestamp(firstNs)}`;
  switch (reason) {
    case "loss":
      return `randomly dropped ${when}`;
    case "cut": {
      const partition = faultEvents.findLast(({ f, atNs }) => f === "cut" && atNs <= firstNs);
      return `dropped by a partition ${when}${partition === undefined ? "" : ` (${partition.what})`}`;
    }
    case "down":
      return `to a node that was down ${when}`;
    default:
      return `to an unknown receiver ${when}`;
  }
}

/** Describes the nodes whose last successful read did not include the traced value. */
function lastReads({ value, path, record, operations }: PathContext): string[] {
  const last = new Map<string, Operation>();
  for (const operation of operations) {
    const node = record.nodeOf.get(operation.process);
    if (node === undefined || operation.f !== "read" || operation.type !== "ok") continue;
    last.set(node, operation);
  }
  const identity = identityOf(value);
  const readsWithoutValue = [...last].filter(
    ([, read]) => isList(read.value) && !read.value.some((each) => identityOf(each) === identity),
  );
  if (readsWithoutValue.length === 0) return [];
  const killed: string[] = [];
  const descriptions = readsWithoutValue.map(([node, { invokedNs }]) => {
    const { arrivalsNs = [] } = path.learned.find((each) => each.node === node) ?? {};
    const receivedNs = arrivalsNs.findLast((atNs) => atNs <= invokedNs);
    if (receivedNs === undefined) return `${node} (${formatTimestamp(invokedNs)})`;
    const kill = findKill(node, { fromNs: receivedNs, toNs: invokedNs }, record.faultEvents);
    if (kill === undefined)
      return `${node} (${formatTimestamp(invokedNs)}, despite having received it)`;
    const restartTime = kill.toNs === Infinity ? "" : ` at ${formatTimestamp(kill.toNs)}`;
    killed.push(
      `${node} received it, was killed at ${formatTimestamp(kill.fromNs)} and restarted${restartTime} without it`,
    );
    return `${node} (${formatTimestamp(invokedNs)})`;
  });
  return [
    `${clipJson(value)} is missing from the last read at ${formatList(descriptions)}`,
    ...killed.slice(0, NODES_MAX),
  ];
}
