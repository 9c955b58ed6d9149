/**
 * Registry of reconciliation strategies.
 *
 * @module
 */
import { AutoSession } from "./auto.ts";
import { digest } from "./digest.ts";
import { fullState } from "./full_state.ts";
import { merkle } from "./merkle.ts";
import { rangeBased } from "./range_based.ts";
import { riblt } from "./riblt.ts";
import type { Limits, Strategy, StrategyName } from "./strategy.ts";
import type { Reconcilable } from "./reconcilable.ts";

/** All strategies except `auto`, which lets the receiver choose one of these. */
export const CONCRETE_STRATEGIES: readonly Strategy[] = [
  fullState,
  digest,
  merkle,
  rangeBased,
  riblt,
];

/**
 * Creates a session that can respond to any strategy.
 *
 * @param opening Strategy used to initiate exchanges.
 */
export function createAutoSession(
  state: Reconcilable,
  limits: Limits,
  opening: StrategyName,
): AutoSession {
  return new AutoSession(state, limits, CONCRETE_STRATEGIES, opening);
}
