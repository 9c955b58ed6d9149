/**
 * Multi-node Kafka-style log built on the `lin-kv` store (challenge 5b). Nodes never message each
 * other, so network faults between them have no effect. Requests are stored before they are
 * acknowledged, so killing a node loses no acknowledged data.
 *
 * Each node periodically appends its pending requests to a shared log as one block (see
 * chain_replica.ts). Sends and commits wait until their block is stored. Listing committed offsets
 * first reads to the end of the log. Polls use the local copy, which is refreshed in the
 * background.
 *
 * ```text
 * --batch-interval DURATION  batching interval (default: 10ms); with 0, polls also read to the end of the log
 * ```
 *
 * @module
 */
import type { Node } from "../../../workbench/node/node.ts";
import { ChainReplica } from "./chain_replica.ts";
import { commitPastEndError, serveLogs } from "./requests.ts";
import { randomGenerationName } from "../gossip/generation_name.ts";
import { parseOptions, durationOption } from "../../../workbench/node/options.ts";

const PERIOD_MS_MAX = 5000;

const OPTIONS = {
  "batch-interval": durationOption(10, 0, PERIOD_MS_MAX, "interval between writes to lin-kv"),
};

export default (node: Node): void => {
  const { "batch-interval": periodMs } = parseOptions(node.args, OPTIONS);
  const replica = new ChainReplica({
    store: node.kv("lin-kv"),
    periodMs,
    name: randomGenerationName(node),
    now: () => node.now(),
    after: (delayMs, action) => void node.after(delayMs, action),
    sleep: (ms) => node.sleep(ms),
    isFailure: (caught) => node.isError(caught),
  });
  const { logs } = replica.chain;
  const checkCapacity = (): void => {
    if (replica.isFull) throw node.error("temporarily-unavailable", "too many pending requests");
  };
  serveLogs(node, {
    send(key, message) {
      checkCapacity();
      return replica.send(key, message);
    },
    async poll(offsets) {
      if (periodMs === 0) await replica.upToDate();
      else replica.refresh();
      return logs.poll(offsets);
    },
    async commit(offsets) {
      checkCapacity();
      if (!(await replica.commit(Object.fromEntries(offsets)))) throw commitPastEndError(node);
    },
    async committed(keys) {
      await replica.upToDate();
      return logs.committedOf(keys);
    },
  });
};
