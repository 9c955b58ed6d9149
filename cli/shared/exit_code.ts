/**
 * Exit codes and colors of the commands that give a verdict.
 *
 * @module
 */
import type { Verdict } from "../../workbench/checkers/history.ts";

export function exitCodeOf(verdict: Verdict): number {
  if (verdict === "unknown") return 3;
  return verdict ? 0 : 1;
}

export function colorOf(verdict: Verdict, hasWarnings = false): "green" | "red" | "yellow" {
  if (verdict === false) return "red";
  return verdict === true && !hasWarnings ? "green" : "yellow";
}
