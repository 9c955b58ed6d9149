/**
 * Kafka on any number of nodes by way of `lin-kv` (challenge 5b). Nodes never exchange messages, so
 * partitions, loss and duplication between them have no effect; acknowledged requests are in the
 * store, so a killed node loses nothing. All requests of a period become one block of a chain in
 * the store (chain_keeper.ts): sends and commits are answered when they are in it, listings when
 * the chain was read to its end. Polls are answered from the node's copy, which is updated in the
 * background.
 *
 * ```text
 * --period-ms N   between two turns at the store; 0: at once, and polls read the chain to its end
 * [10]
 * ```
 *
 * @module
 */
import type { Node } from "../../../robots/node/node.ts";
import { ChainKeeper } from "./chain_keeper.ts";
import { committedTooMuch, serveLogs } from "./requests.ts";
import { generationName } from "../../../robots/gossip/incarnation_name.ts";
import { optionsOf, wholeNumber } from "../../../robots/node/options.ts";

const PERIOD_MS_MAX = 5000;

const OPTIONS = { "period-ms": wholeNumber(10, 0, PERIOD_MS_MAX, "between two writes to lin-kv") };

export default (node: Node): void => {
  const { "period-ms": periodMs } = optionsOf(node.args, OPTIONS);
  const keeper = new ChainKeeper({
    store: node.kv("lin-kv"),
    periodMs,
    name: generationName(node),
    now: () => node.now(),
    after: (delayMs, action) => void node.after(delayMs, action),
    sleep: (ms) => node.sleep(ms),
    isFailure: (caught) => node.isError(caught),
  });
  const { logs } = keeper.chain;
  const mustHaveRoom = (): void => {
    if (keeper.isFull) throw node.error("temporarily-unavailable", "too many requests wait");
  };
  serveLogs(node, {
    send(key, message) {
      mustHaveRoom();
      return keeper.send(key, message);
    },
    async poll(offsets) {
      if (periodMs === 0) await keeper.upToDate();
      else keeper.want();
      return logs.poll(offsets);
    },
    async commit(offsets) {
      mustHaveRoom();
      if (!(await keeper.commit(Object.fromEntries(offsets)))) throw committedTooMuch(node);
    },
    async committed(keys) {
      await keeper.upToDate();
      return logs.committedOf(keys);
    },
  });
};
