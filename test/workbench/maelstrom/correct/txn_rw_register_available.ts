/**
 * Totally available transactions. Each commits locally, and its write set is retransmitted to peers
 * until acknowledged. Last-write-wins on Lamport timestamps prevents write and read dependency
 * cycles. Because replicas lag, this provides only read committed.
 *
 * @module
 */
import type { Node } from "../../../../workbench/node/node.ts";
import type { Operation } from "../parts/transactions.ts";

/** A transaction's write set. */
interface Writes {
  readonly id: string;
  readonly time: number;
  readonly by: string;
  readonly values: readonly (readonly [key: number, value: unknown])[];
}

interface Register {
  readonly value: unknown;
  readonly time: number;
  readonly by: string;
}

const RETRY_MS = 250;

export default (node: Node): void => {
  const registers = new Map<number, Register>();
  /** Unacknowledged write sets, by peer and then by ID. */
  const unacked = new Map(node.peers.map((peer) => [peer, new Map<string, Writes>()]));
  let time = 0;

  const apply = ({ time: at, by, values }: Writes): void => {
    time = Math.max(time, at);
    for (const [key, value] of values) {
      const now = registers.get(key);
      if (now === undefined || now.time < at || (now.time === at && now.by < by))
        registers.set(key, { value, time: at, by });
    }
  };

  node.on<{ txn: Operation[] }>("txn", ({ body }) => {
    const written = new Map<number, unknown>();
    const txn = body.txn.map((operation): Operation => {
      const [f, key, value] = operation;
      if (f === "r") return [f, key, written.get(key) ?? registers.get(key)?.value ?? null];
      written.set(key, value);
      return operation;
    });
    if (written.size > 0) {
      const at = time + 1;
      const writes = { id: `${node.id}-${at}`, time: at, by: node.id, values: [...written] };
      apply(writes);
      for (const [peer, waiting] of unacked) {
        waiting.set(writes.id, writes);
        node.send(peer, { type: "writes", writes: [writes] });
      }
    }
    return { type: "txn_ok", txn };
  });

  node.on<{ writes: Writes[] }>("writes", ({ src, body }) => {
    for (const writes of body.writes) apply(writes);
    node.send(src, { type: "confirm", ids: body.writes.map(({ id }) => id) });
  });
  node.on<{ ids: string[] }>("confirm", ({ src, body }) => {
    for (const id of body.ids) unacked.get(src)?.delete(id);
  });
  node.every(RETRY_MS, () => {
    for (const [peer, waiting] of unacked)
      if (waiting.size > 0) node.send(peer, { type: "writes", writes: [...waiting.values()] });
  });
};
