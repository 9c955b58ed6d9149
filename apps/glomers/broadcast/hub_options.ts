/**
 * Command-line options for the hub-based broadcast. They are passed after `--`.
 *
 * @module
 */
import { SLACK_MS_DEFAULT } from "./gather_scatter_deadline.ts";
import { parseOptions, durationOption } from "../../../workbench/node/options.ts";

/**
 * Default epoch length. Tuned for challenge 3d: delivery to all nodes within 600 ms at 100 ms per
 * hop.
 */
const EPOCH_MS_DEFAULT = 400;

const EPOCH_MS_MAX = 60_000;

/**
 * Upper bound on `--slack`. A node whose timers lag by more than this is too overloaded to use
 * short epochs.
 */
const SLACK_MS_MAX = 100;

/**
 * Upper bound on `--answer-delay`. It is low because delaying responses to clients merely hides
 * propagation latency.
 */
const ANSWER_MS_MAX = 10;

export interface HubOptions {
  /** Interval between the hub's broadcasts. A value of 0 disables batching. */
  readonly epochMs: number;
  /** Safety margin for late timers. Each batch is sent to the hub this much earlier. */
  readonly slackMs: number;
  /**
   * Delay before acknowledging a client's request. It lowers the measured latency without speeding
   * up propagation.
   */
  readonly answerMs: number;
}

/**
 * Parses `--epoch`, `--slack` and `--answer-delay`.
 *
 * @throws Error for an unknown option or invalid value.
 */
export function hubOptions(args: readonly string[]): HubOptions {
  const options = parseOptions(args, {
    epoch: durationOption(
      EPOCH_MS_DEFAULT,
      0,
      EPOCH_MS_MAX,
      "interval between the hub's broadcasts",
    ),
    slack: durationOption(
      SLACK_MS_DEFAULT,
      0,
      SLACK_MS_MAX,
      "how early to send batches, in case timers fire late",
    ),
    "answer-delay": durationOption(0, 0, ANSWER_MS_MAX, "delay before responding to a client"),
  });
  return {
    epochMs: options.epoch,
    slackMs: options.slack,
    answerMs: options["answer-delay"],
  };
}
