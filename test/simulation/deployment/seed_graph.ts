/**
 * Keeps a deployment's surviving nodes discoverable. No protocol can reunite nodes that know no
 * address of each other, so convergence is expected only if the seed lists connect them.
 *
 * @module
 */
import { type Deployment, survivorsOf } from "./deployment.ts";

/** Adds the fewest seeds that connect all survivors. A seed connects nodes in both directions. */
export function connectSurvivors(deployment: Deployment): Deployment {
  const survivors = survivorsOf(deployment);
  const nodes = [...deployment.nodes];
  const areLinked = (a: number, b: number): boolean =>
    nodes[a]!.seeds.includes(b) || nodes[b]!.seeds.includes(a);
  const reached = new Set<number>();
  const visit = (node: number): void => {
    reached.add(node);
    for (const other of survivors) if (!reached.has(other) && areLinked(node, other)) visit(other);
  };
  for (const [position, node] of survivors.entries()) {
    if (reached.has(node)) continue;
    const previous = survivors[position - 1];
    const plan = nodes[node]!;
    if (previous !== undefined) nodes[node] = { ...plan, seeds: [...plan.seeds, previous] };
    visit(node);
  }
  return { ...deployment, nodes };
}
