/**
 * Detects configuration mismatches that prevent nodes from sharing scores.
 *
 * @module
 */
import type { Mesh } from "../../robots/mesh/mesh.ts";
import type { ScoreRule } from "./core/shared_scores.ts";

/**
 * Grace period before warning that no peer has joined, since nodes rarely start at the same time.
 */
const JOIN_GRACE_MS = 15_000;

/**
 * Calls `warn` if no peer joins. Also warns if a peer or the stored data uses a different merge
 * rule than this node.
 */
export function warnOnConfigMismatch(
  mesh: Mesh,
  rule: ScoreRule,
  hasPeers: boolean,
  warn: (line: string) => void,
): void {
  const warned = new Set<string>();
  const rules = mesh.map<ScoreRule>("rules");
  rules.onChange(({ key: id, value }) => {
    if (value === undefined || value === rule || warned.has(id)) return;
    warned.add(id);
    warn(`cannot share scores with ${id}: it uses --merge ${value}, but this node uses ${rule}`);
  });
  rules.set(mesh.id, rule, { ephemeral: true });
  const storedRules = mesh.map<ScoreRule>("kept rules");
  const storedRule = storedRules.get(mesh.id) ?? rule;
  if (storedRule !== rule)
    warn(`scores stored with --merge ${storedRule} are not visible with --merge ${rule}`);
  else storedRules.set(mesh.id, rule);
  if (!hasPeers) return;
  const timer = setTimeout(() => {
    if (!mesh.status().alive)
      warn(
        "no peer has joined: check that all nodes use the same --key-file and protocol (HTTP or HTTPS) and trust each other's certificates",
      );
  }, JOIN_GRACE_MS).unref();
  mesh.on("nameConflict", () => clearTimeout(timer));
}
