/**
 * Detects configuration mismatches that prevent nodes from sharing scores.
 *
 * @module
 */
import type { Mesh } from "../../mesh/mod.ts";
import type { ScoreRule } from "./core/shared_scores.ts";

/** Name of the map from each running node to its merge rule. */
const RULES = "rules";

/** Tells the other nodes this node's merge rule, for as long as it runs. */
export function announceRule(mesh: Mesh, rule: ScoreRule): void {
  mesh.map<ScoreRule>(RULES).set(mesh.id, rule, { ephemeral: true });
}

/** Returns the merge rule that a peer has announced, or `null` if it has not, or is gone. */
export function announcedRuleOf(mesh: Mesh, id: string): string | null {
  const rule = mesh.map(RULES).get(id);
  return typeof rule === "string" ? rule : null;
}

export function describeMismatch(peer: string, peerRule: string, rule: ScoreRule): string {
  return `cannot share scores with ${peer}: it uses --merge ${peerRule}, but this node uses ${rule}`;
}

/** Calls `warn` if a peer or the stored data uses a different merge rule than this node. */
export function warnOnConfigMismatch(
  mesh: Mesh,
  rule: ScoreRule,
  warn: (line: string) => void,
): void {
  const warned = new Set<string>();
  mesh.map<ScoreRule>(RULES).onChange(({ key: id, value }) => {
    if (typeof value !== "string" || value === rule || warned.has(id)) return;
    warned.add(id);
    warn(describeMismatch(id, value, rule));
  });
  const storedRules = mesh.map<ScoreRule>("kept rules");
  const storedRule = storedRules.get(mesh.id);
  if (typeof storedRule === "string" && storedRule !== rule)
    warn(`scores stored with --merge ${storedRule} are not visible with --merge ${rule}`);
  else storedRules.set(mesh.id, rule);
}
