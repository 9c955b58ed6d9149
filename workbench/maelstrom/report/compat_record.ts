/**
 * Converts the record of a strict run to the one that Maelstrom's clients would have made.
 *
 * @module
 */
import type { HistoryEvent, Json } from "../../checkers/history.ts";
import type { Body } from "../../node/message.ts";
import type { RunRecord } from "../record/record.ts";
import {
  type Client,
  type Completion,
  MalformedResponseError,
  type Workload,
} from "../workload.ts";
import { eventsOf } from "../workloads/verdicts.ts";
import { MALFORMED } from "../clients/clients.ts";
import { isList } from "../../checkers/json_values.ts";

/**
 * Returns the record with a plan for compat mode, and with the responses that only strict clients
 * reject, such as a transaction whose steps were reordered.
 *
 * @param workload The workload in compat mode.
 */
export function compatRecordOf(record: RunRecord, workload: Workload): RunRecord {
  const history = [...record.history];
  for (const { event, response, node, atNs } of record.badResponses) {
    const at = eventsOf(history, event).at(-1)!;
    const { error = null, ...rejected } = history[at]!;
    if (!isList(error) || error[0] !== MALFORMED) continue;
    const client = workload.newClient({ thread: 0, process: 0, node, nowNs: atNs });
    const completion = completionOf(history[event]!, response, client);
    if (completion !== undefined) history[at] = { ...rejected, ...completion };
  }
  return { ...record, history, plan: { ...record.plan, checkMode: "compat" } };
}

/** Returns the result of an operation, if the client completes it with `response`. */
function completionOf(
  { f, value }: HistoryEvent,
  response: Json,
  client: Client,
): Completion | undefined {
  const protocol = client.perform({ f, value });
  try {
    protocol.next();
    const next = protocol.next(response as Body);
    return next.done === true ? next.value : undefined;
  } catch (error) {
    if (error instanceof MalformedResponseError) return undefined;
    throw error;
  }
}
