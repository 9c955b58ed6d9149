/**
 * Runs a workload client against a stub function instead of a node.
 *
 * @module
 */
import type { Json } from "../../workbench/checkers/history.ts";
import type {
  Invocation,
  Client,
  Completion,
  WorkerContext,
} from "../../workbench/maelstrom/workload.ts";
import type { Body } from "../../workbench/node/message.ts";
import type { Content } from "../../workbench/node/node.ts";

/** The requests that an operation sent, and the operation's result. */
export interface PerformResult {
  readonly requests: readonly Content[];
  readonly done: Completion;
}

/** Request limit per operation, to catch clients that loop forever. */
const REQUESTS_MAX = 1000;

/**
 * Performs one operation. Client errors such as `MalformedResponseError` propagate to the caller.
 *
 * @param respond Returns the response body for a request. `in_reply_to` is added automatically.
 */
export function perform(
  client: Client,
  invocation: Invocation | { readonly f: string; readonly value?: Json },
  respond: (content: Content) => Content,
): PerformResult {
  const requests: Content[] = [];
  const protocol = client.perform({ value: null, ...invocation });
  let step = protocol.next();
  while (step.done !== true) {
    if (requests.length === REQUESTS_MAX)
      throw new Error(`operation ${invocation.f} did not complete within ${REQUESTS_MAX} requests`);
    requests.push(step.value);
    const body: Body = { ...respond(step.value), in_reply_to: requests.length };
    step = protocol.next(body);
  }
  return { requests, done: step.value };
}

/** Builds a worker like those that the workbench passes to a workload. */
export function workerOf(thread = 0, overrides: Partial<WorkerContext> = {}): WorkerContext {
  return { thread, process: thread, node: "n1", nowNs: 0, ...overrides };
}
