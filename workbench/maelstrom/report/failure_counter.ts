/**
 * Explains why the final value of a counter is wrong. Lists each node's acknowledged additions and
 * reads. If the counter is off by N and only one addition has that amount, it also lists the messages
 * with N that were dropped or duplicated.
 *
 * @module
 */
import type { Json, Operation } from "../../checkers/history.ts";
import { isClient } from "../record/net_tally.ts";
import type { MessageEvent, RunRecord } from "../record/record.ts";
import { containsValue } from "./failure_path.ts";
import { concurrentFaultLines } from "./failure_faults.ts";
import { clipJson } from "../format.ts";
import { formatTimestamp } from "../../clock/clock.ts";
import { formatList } from "../../../lib/format.ts";

/** Maximum number of dropped or duplicated messages to list. */
const MESSAGES_SHOWN = 3;

export interface CounterContext {
  /** The incorrect read. */
  readonly read: Operation;
  readonly record: RunRecord;
  readonly operations: readonly Operation[];
  /** Finds the messages that contain a value. If omitted, messages are not searched. */
  readonly messages?: (value: Json) => Iterable<MessageEvent>;
}

export function counterLines(context: CounterContext): string[] {
  const { read, record, operations } = context;
  const nodeOf = (operation: Operation): string => record.nodeOf.get(operation.process) ?? "?";
  const adds = operations.filter(({ f, type }) => f === "add" && type !== "fail");
  const acknowledged = adds.filter(({ type }) => type === "ok");
  const indeterminate = adds.filter(({ type }) => type !== "ok");
  const finals = operations.filter(
    (each) => each.f === "read" && each.final && each.type === "ok" && each !== read,
  );
  const sums = [...Map.groupBy(acknowledged, nodeOf)].map(
    ([node, own]) => `${node} ${sumOf(own)} (${additions(own.length)})`,
  );
  const reads = [...Map.groupBy(finals, nodeOf)].map(([node, own]) => {
    return `${node} ${[...new Set(own.map(({ value }) => clipJson(value)))].join(" and ")}`;
  });
  const lines = [
    sums.length === 0
      ? "no node acknowledged an addition"
      : `acknowledged: ${formatList(sums.toSorted())}; total ${sumOf(acknowledged)}`,
  ];
  if (indeterminate.length > 0)
    lines.push(
      `indeterminate additions that may have been applied: ${formatList(indeterminate.map(formatAddition))}`,
    );
  if (reads.length > 0) lines.push(`other final reads: ${formatList(reads.toSorted())}`);
  // If some additions have an unknown outcome, several totals are valid, so there is no single
  // discrepancy to explain.
  if (indeterminate.length === 0) lines.push(...messageLines(context, acknowledged));
  const fromNs = adds[0]?.invokedNs ?? read.invokedNs;
  const nodes = [...new Set([...adds, read].map(nodeOf))];
  lines.push(...concurrentFaultLines(nodes, { fromNs, toNs: read.invokedNs }, record));
  return lines;

  function formatAddition(add: Operation): string {
    return `${clipJson(add.argument)} at ${nodeOf(add)} (${formatTimestamp(add.invokedNs)})`;
  }
}

function sumOf(adds: readonly Operation[]): number {
  return adds.reduce((sum, { argument }) => sum + Number(argument), 0);
}

function additions(count: number): string {
  return count === 1 ? "1 addition" : `${count} additions`;
}

/** Lists the faults on messages with the one addition that makes up the counter's error. */
function messageLines(
  { read, record, messages }: CounterContext,
  acknowledged: readonly Operation[],
): string[] {
  const reader = record.nodeOf.get(read.process);
  if (typeof read.value !== "number" || messages === undefined || reader === undefined) return [];
  const excess = read.value - sumOf(acknowledged);
  const isUnique = (delta: number): boolean =>
    delta !== 0 && acknowledged.filter(({ argument }) => argument === delta).length === 1;
  return [
    ...(isUnique(-excess) ? droppedMessageLines(reader, -excess, messages(-excess)) : []),
    ...(isUnique(excess) ? duplicatedMessageLines(reader, excess, messages(excess)) : []),
  ];
}

function droppedMessageLines(
  reader: string,
  delta: number,
  messages: Iterable<MessageEvent>,
): string[] {
  const lines: string[] = [];
  for (const message of messages) {
    if (lines.length === MESSAGES_SHOWN) break;
    const { event, atNs, src, dest } = message;
    if (event === "lost" && dest === reader && !isClient(src) && containsValue(delta, message))
      lines.push(
        `message ${src} -> ${dest} containing ${delta} was dropped at ${formatTimestamp(atNs)}`,
      );
  }
  return lines;
}

function duplicatedMessageLines(
  reader: string,
  delta: number,
  messages: Iterable<MessageEvent>,
): string[] {
  const lines: string[] = [];
  /** Delivery counts of duplicated messages, by ID. */
  const arrivals = new Map<number, number>();
  for (const message of messages) {
    if (lines.length === MESSAGES_SHOWN) break;
    const { id, event, atNs, src, dest } = message;
    if (dest !== reader || isClient(src) || !containsValue(delta, message)) continue;
    if (event === "duplicated") arrivals.set(id, 0);
    const before = arrivals.get(id);
    if (event !== "received" || before === undefined) continue;
    arrivals.set(id, before + 1);
    if (before === 1)
      lines.push(
        `message ${src} -> ${dest} containing ${delta} was redelivered at ${formatTimestamp(atNs)}`,
      );
  }
  return lines;
}
