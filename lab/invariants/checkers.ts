/**
 * Invariant checkers for the built-in `secret` system.
 *
 * @module
 */
import { BoundedInbox } from "./bounded_inbox.ts";
import type { Checker, GroundTruth } from "./checker.ts";
import { Convergence } from "./convergence.ts";
import { ExchangeModel } from "./exchange.ts";
import { Immutable } from "./immutable.ts";
import { LamportOrder } from "./lamport_order.ts";
import { MessageIds } from "./message_ids.ts";
import { Monotone } from "./monotone.ts";
import { NeighborsOnly } from "./neighbors_only.ts";
import { NoLostWord } from "./no_lost_word.ts";
import { PrematureWinner } from "./premature_winner.ts";
import { QuiescenceHonesty } from "./quiescence_honesty.ts";
import { RightFile } from "./right_file.ts";
import { SingleWinner } from "./single_winner.ts";
import { Supervision } from "./supervision.ts";
import { hasWinner, hasWords, isAntiEntropy } from "../../robots/protocols/choice.ts";

/**
 * Creates the checkers for one run. One bug can make several checkers fail, so the checkers that
 * detect root causes come first.
 */
export function secretCheckers(truth: GroundTruth): {
  readonly all: readonly Checker[];
  readonly honesty: QuiescenceHonesty;
} {
  const honesty = new QuiescenceHonesty(truth);
  const all = [
    ...(truth.graph && !truth.protocol.isOverlay ? [new NeighborsOnly(truth.graph)] : []),
    new Immutable(truth),
    new Monotone(truth),
    // The model describes anti-entropy in which every summary requests all missing words.
    ...(isAntiEntropy(truth.protocol) ? [new ExchangeModel(truth)] : []),
    new LamportOrder(truth),
    new MessageIds(truth),
    ...(hasWinner(truth)
      ? [new PrematureWinner(truth), new SingleWinner(truth), new RightFile(truth)]
      : []),
    ...(hasWords(truth) ? [new NoLostWord(truth)] : []),
    new BoundedInbox(truth),
    new Supervision(truth),
    ...(hasWinner(truth) ? [honesty] : []),
    ...(truth.protocol.promisesConvergence ? [new Convergence(truth)] : []),
  ];
  return { all, honesty };
}
