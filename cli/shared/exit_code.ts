/**
 * Exit codes of the commands that give a verdict.
 *
 * @module
 */
import type { Verdict } from "../../lab/checkers/history.ts";

export function exitCodeOf(verdict: Verdict): number {
  if (verdict === "unknown") return 3;
  return verdict ? 0 : 1;
}
