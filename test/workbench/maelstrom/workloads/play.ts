/**
 * Runs a workload against an in-memory function instead of nodes. Operations run sequentially, so
 * there is no concurrency.
 *
 * @module
 */
import { randomBelow, seededRandom } from "../../../../lib/random.ts";
import type { Content } from "../../../../workbench/node/node.ts";
import type { HistoryEvent } from "../../../../workbench/checkers/history.ts";
import { NS_PER_MS } from "../../../../workbench/clock/clock.ts";
import type { TestPlan } from "../../../../workbench/maelstrom/plan.ts";
import type {
  Invocation,
  Client,
  OperationGenerator,
  Workload,
} from "../../../../workbench/maelstrom/workload.ts";
import { perform, workerOf } from "../../../support/perform.ts";

/**
 * A function that stands in for a node. It throws {@linkcode RejectedError} to make an operation
 * fail.
 */
export type StubNode = (content: Content) => Content;

/** Signals that an operation definitely failed. */
export class RejectedError extends Error {}

export interface PlayResult {
  readonly history: readonly HistoryEvent[];
  /** Whether all threads finished the final phase. */
  readonly isOver: boolean;
}

/** Time between operations. */
const STEP_NS = 10 * NS_PER_MS;

/**
 * Maximum number of steps in the final phase. This is enough for ten threads to run for 10
 * simulated seconds each.
 */
const FINAL_STEPS_MAX = 10_000;

export function play(
  workload: Workload,
  { concurrency, seed }: TestPlan,
  count: number,
  node: StubNode,
): PlayResult {
  const random = seededRandom(seed);
  const history: HistoryEvent[] = [];
  let nowNs = 0;
  const threads = Array.from({ length: concurrency }, (_, thread) => ({
    worker: workerOf(thread),
    client: workload.newClient(workerOf(thread)),
    isDone: false,
  }));

  /** Advances time, picks a random thread and runs its next operation, if any. */
  const step = (source: OperationGenerator): void => {
    nowNs += STEP_NS;
    const at = randomBelow(random, concurrency);
    const thread = threads[at]!;
    if (thread.isDone) return;
    const invocation = source.next({ ...thread.worker, nowNs }, random);
    if (invocation === "done") thread.isDone = true;
    if (invocation === "later" || invocation === "done") return;
    const { f, value } = invocation;
    const write = (event: Pick<HistoryEvent, "type" | "value">): void => {
      const fullEvent = { process: thread.worker.process, f, timeNs: nowNs, ...event };
      history.push(fullEvent);
      source.onEvent?.(fullEvent);
    };
    write({ type: "invoke", value });
    const ended = outcome(thread.client, invocation, node);
    write(ended);
    if (ended.type !== "info") return;
    thread.worker = workerOf(at, { process: thread.worker.process + concurrency });
    thread.client = workload.newClient(thread.worker);
  };

  const source = workload.source();
  for (let at = 0; at < count; at++) step(source);
  const final = workload.finalSource?.();
  if (final === undefined) return { history, isOver: true };
  for (let at = 0; at < FINAL_STEPS_MAX && threads.some(({ isDone }) => !isDone); at++) step(final);
  return { history, isOver: threads.every(({ isDone }) => isDone) };
}

function outcome(
  client: Client,
  invocation: Invocation,
  node: StubNode,
): Pick<HistoryEvent, "type" | "value"> {
  try {
    return perform(client, invocation, node).done;
  } catch (error) {
    if (error instanceof RejectedError) return { type: "fail", value: invocation.value };
    throw error;
  }
}
