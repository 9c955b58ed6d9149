/**
 * Nodes that were meant to share scores with this one, and cannot because of how they were started.
 *
 * @module
 */
import type { Mesh } from "../../robots/mesh/mesh.ts";
import type { ScoreRule } from "./core/shared_scores.ts";

/** Nodes are started one after the other. */
const ALONE_MS = 15_000;

/** Calls `warn` with one line for each of them. */
export function findMisfits(
  mesh: Mesh,
  rule: ScoreRule,
  hasPeers: boolean,
  warn: (line: string) => void,
): void {
  const told = new Set<string>();
  const rules = mesh.map<ScoreRule>("rules");
  rules.onChange(({ key: id, value }) => {
    if (value === undefined || value === rule || told.has(id)) return;
    told.add(id);
    warn(
      `${id} has --merge ${value}, and this node ${rule}: they share scores once both have the same`,
    );
  });
  rules.set(mesh.id, rule, { ephemeral: true });
  const kept = mesh.map<ScoreRule>("kept rules");
  const before = kept.get(mesh.id) ?? rule;
  if (before !== rule)
    warn(`players of this node were kept with --merge ${before}, and do not show with ${rule}`);
  else kept.set(mesh.id, rule);
  if (!hasPeers) return;
  const timer = setTimeout(() => {
    if (!mesh.status().alive)
      warn(
        "no other node has joined: all need the same --key-file, and all or none HTTPS, with certificates that all trust",
      );
  }, ALONE_MS).unref();
  mesh.on("ended", () => clearTimeout(timer));
}
