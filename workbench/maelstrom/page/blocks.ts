/**
 * Encodes a run's operations and messages as compressed blocks to embed in the page. Splitting the
 * data into blocks limits how much the browser has to decode at once.
 *
 * @module
 */
import { stringifyJson } from "../../../lib/json.ts";
import type { HistoryEvent, Json, Operation, ProcessId } from "../../checkers/history.ts";
import type { FaultSpan } from "../record/fault_spans.ts";
import type { MessageEvent } from "../record/record.ts";
import { pack } from "../../../ui/web/packed_data.ts";
import { BlockWriter } from "../../../ui/web/block_writer.ts";
import type { RunBlock } from "../../../ui/web/client/run.ts";
import type { OperationRow } from "./client/operation_row.ts";

/** Number of operations per compressed block. A full block holds a few megabytes of JSON. */
const OPERATIONS_PER_BLOCK = 20_000;

/**
 * Maximum length of a value or message body embedded in the page. The full text is in history.jsonl
 * and messages.jsonl.
 */
export const TEXT_MAX = 4000;

/**
 * Encodes a stream of message events as blocks for the results page. Once a block is emitted, only
 * the indexes of its messages stay in memory.
 */
export async function* messageBlocks(
  messages: Iterable<MessageEvent> | AsyncIterable<MessageEvent>,
): AsyncGenerator<RunBlock> {
  const writer = new BlockWriter();
  for await (const { id, atNs, event, reason, src, dest, body } of messages) {
    const outcome = event === "lost" ? (reason ?? "loss") : event;
    writer.message(Math.round(atNs / 1000), outcome, id, {
      src,
      dest,
      body: () => shortText(body),
    });
    if (writer.isFull) yield writer.take();
  }
  if (!writer.isEmpty) yield writer.take();
}

/** Encodes node kills, pauses and recoveries as one block of playback data. */
export function conditionBlock(nodes: readonly string[], faults: readonly FaultSpan[]): RunBlock {
  const writer = new BlockWriter();
  const changes = faults
    .filter(({ kind }) => kind !== "cut")
    .flatMap(({ kind, fromNs, toNs, nodes: [node = ""] }) => [
      { atNs: fromNs, node, condition: kind === "kill" ? ("down" as const) : ("paused" as const) },
      { atNs: toNs, node, condition: "up" as const },
    ]);
  for (const robot of nodes.keys()) writer.robot(0, robot, "up", 0);
  for (const { atNs, node, condition } of changes.sort((a, b) => a.atNs - b.atNs)) {
    const robot = nodes.indexOf(node);
    if (robot >= 0) writer.robot(Math.round(atNs / 1000), robot, condition, 0);
  }
  return writer.take();
}

/** Yields the operations as compressed blocks. */
export function* operationBlocks(
  operations: readonly Operation[],
  history: readonly HistoryEvent[],
  nodeOf: ReadonlyMap<ProcessId, string>,
): Generator<string> {
  for (let from = 0; from < operations.length; from += OPERATIONS_PER_BLOCK) {
    yield pack(
      operations.slice(from, from + OPERATIONS_PER_BLOCK).map((operation): OperationRow => {
        const { process: client, f, type, invokedNs, completedNs, argument, value } = operation;
        const error = history[operation.completedAt]?.error;
        return [
          Number(client),
          nodeOf.get(client) ?? "",
          f,
          type,
          Math.round(invokedNs / 1000),
          Number.isFinite(completedNs) ? Math.round(completedNs / 1000) : -1,
          shortText(argument),
          type === "ok" ? shortText(value) : "",
          error === undefined ? "" : shortText(error),
          operation.invokedAt,
          Number.isFinite(operation.completedAt) ? operation.completedAt : -1,
        ];
      }),
    );
  }
}

function shortText(value: Json): string {
  const text = stringifyJson(value);
  if (text.length <= TEXT_MAX) return text;
  return `${text.slice(0, TEXT_MAX)}… (${text.length} characters)`;
}
