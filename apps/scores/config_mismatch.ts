/**
 * Detects configuration mismatches that prevent nodes from sharing scores.
 *
 * @module
 */
import type { Mesh } from "../../mesh/mod.ts";
import type { ScoreRule } from "./core/shared_scores.ts";

/** Calls `warn` if a peer or the stored data uses a different merge rule than this node. */
export function warnOnConfigMismatch(
  mesh: Mesh,
  rule: ScoreRule,
  warn: (line: string) => void,
): void {
  const warned = new Set<string>();
  const rules = mesh.map<ScoreRule>("rules");
  rules.onChange(({ key: id, value }) => {
    if (typeof value !== "string" || value === rule || warned.has(id)) return;
    warned.add(id);
    warn(`cannot share scores with ${id}: it uses --merge ${value}, but this node uses ${rule}`);
  });
  rules.set(mesh.id, rule, { ephemeral: true });
  const storedRules = mesh.map<ScoreRule>("kept rules");
  const storedRule = storedRules.get(mesh.id);
  if (typeof storedRule === "string" && storedRule !== rule)
    warn(`scores stored with --merge ${storedRule} are not visible with --merge ${rule}`);
  else storedRules.set(mesh.id, rule);
}
