/**
 * Kafka on Raft: the logs of single.ts, replicated with leader election and quorum acknowledgments.
 *
 * Each send and each commit of offsets is one Raft entry, which is acknowledged once a majority has
 * stored it. All nodes apply the entries in the same order, so they give a message the same offset.
 * Polls and listings need no entry, but they too are served only while a majority is connected.
 * See raft/service.ts for the options.
 *
 * @module
 */
import type { Json } from "../../../lib/json.ts";
import type { Content, Node } from "../../../workbench/node/node.ts";
import { RaftService, type ServiceMachine } from "../raft/service.ts";
import { KeyLogs } from "./logs.ts";
import { commitPastEndError, serveLogs } from "./requests.ts";

/** Request timeout. It must expire before 4.5 s, after which a node drops responses to clients. */
const REQUEST_TIMEOUT_MS = 4000;

/** A change to the logs, as stored in a Raft entry. */
type LogUpdate =
  | readonly ["send", key: string, message: Json]
  | readonly ["commit", offsets: readonly (readonly [key: string, offset: number])[]];

export default function kafkaRaft(node: Node): void {
  let logs = new KeyLogs();
  const machine: ServiceMachine = {
    apply(operation) {
      const change = operation as LogUpdate;
      if (change[0] === "commit") return ok(logs.commitAll(new Map(change[1])));
      const [, key, message] = change;
      return ok(logs.append(key, message));
    },
    snapshot: () => logs.snapshot(),
    restore(snapshot) {
      logs = KeyLogs.fromSnapshot(snapshot);
    },
  };
  const raft = new RaftService(node, machine, REQUEST_TIMEOUT_MS);
  const update = async <T>(change: LogUpdate) => resultOf(node, await raft.update(change)) as T;
  const read = async <T>(query: () => T) => resultOf(node, await raft.read(() => ok(query()))) as T;

  serveLogs(node, {
    send: (key, message) => update<number>(["send", key, message as Json]),
    poll: (offsets) => read(() => logs.poll(offsets)),
    async commit(offsets) {
      // This node's logs may be behind, so the offsets are checked when the entry is applied.
      const isAccepted = await update<boolean>(["commit", [...offsets]]);
      if (!isAccepted) throw commitPastEndError(node);
    },
    committed: (keys) => read(() => logs.committedOf(keys)),
  });
}

/** Wraps a result in a message body, which is the form in which the Raft service carries it. */
function ok(result: unknown): Content {
  return { type: "ok", result };
}

/** Unwraps a result, or throws the Raft service's error so that the client receives it. */
function resultOf(node: Node, { type, result, code, text }: Content): unknown {
  if (type === "error") throw node.error(code as number, text as string);
  return result;
}
