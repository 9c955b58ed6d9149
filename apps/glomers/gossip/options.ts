/**
 * Command-line options for gossiping nodes. They are passed after `--`.
 *
 * @module
 */
import { STRATEGY_NAMES } from "../../../crdt/reconcile/strategy.ts";
import {
  type GossipOptions,
  PERIOD_MS_DEFAULT,
  PUSH_MS_DEFAULT,
} from "../../../crdt/gossip/gossip.ts";
import {
  oneOf,
  parseOptions,
  durationOption,
  integerOption,
} from "../../../workbench/node/options.ts";

/**
 * Upper bound for intervals. A test run lasts about a minute, so longer timers would never fire.
 */
const INTERVAL_MS_MAX = 60_000;

const PEERS_MAX = 1000;

const [AUTO, ...OTHERS] = STRATEGY_NAMES;

/**
 * Parses `--gossip-interval`, `--push-delay`, `--fanout` and `--strategy`.
 *
 * @throws OptionsError if an option is unknown or invalid.
 */
export function gossipOptions(
  args: readonly string[],
  defaults: Pick<GossipOptions, "pushMs"> = {},
): Required<Omit<GossipOptions, "isPersistent">> {
  const options = parseOptions(args, {
    "gossip-interval": durationOption(
      PERIOD_MS_DEFAULT,
      1,
      INTERVAL_MS_MAX,
      "anti-entropy interval",
    ),
    "push-delay": durationOption(
      defaults.pushMs ?? PUSH_MS_DEFAULT,
      0,
      INTERVAL_MS_MAX,
      "time to batch writes before pushing them",
    ),
    fanout: integerOption(PEERS_MAX, 1, PEERS_MAX, "maximum number of peers to push each write to"),
    strategy: oneOf([AUTO!, ...OTHERS], "reconciliation strategy"),
  });
  return {
    periodMs: options["gossip-interval"],
    pushMs: options["push-delay"],
    fanout: options.fanout,
    strategy: options.strategy,
  };
}
