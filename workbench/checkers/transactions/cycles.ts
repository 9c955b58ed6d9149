/**
 * Finds and classifies dependency cycles in each strongly connected component. As in Elle, the
 * first step determines which consistency models are violated. The second step looks for one cycle
 * of each kind, starting with the most severe. A kind is skipped if an earlier finding implies it.
 *
 * @module
 */
import { allImplied } from "./anomalies.ts";
import { anyCycle, anyNonadjacentCycle, cycleThrough } from "./any_cycle.ts";
import type { Cycle } from "./any_cycle.ts";
import { Workspace, components } from "./components.ts";
import { searchCycle } from "./cycle_search.ts";
import { ACYCLIC, KINDS, cycleName } from "./cycle_kinds.ts";
import type { CycleKind } from "./cycle_kinds.ts";
import { HUB, PROCESS, REALTIME, RW, inducedSubgraph } from "./graph.ts";
import type { DependencyGraph } from "./graph.ts";
import { forbiddenBy, withStronger } from "./models.ts";
import type { ConsistencyModel } from "./models.ts";
import { StateSearch } from "./state_search.ts";
import { indexHash } from "./visiting_order.ts";

/**
 * Maximum component size for path enumeration. There are too many paths if a component is larger or
 * contains synthetic hub vertices.
 */
const PATH_SEARCH_VERTICES_MAX = 256;
/**
 * Maximum number of edges that the path search may follow. Each cycle kind has its own budget so
 * that a frequent anomaly cannot hide the others.
 */
const PATH_SEARCH_STEPS_MAX = 250_000;
/**
 * Maximum number of edges that the state search may follow per cycle kind. This keeps the total
 * search time to a few seconds.
 */
const STATE_SEARCH_STEPS_MAX = 4_000_000;

/** A cycle of transactions, labeled with the name of its anomaly. */
export interface NamedCycle extends Cycle {
  readonly name: string;
}

/**
 * Returns the cycles to report.
 *
 * @param completions History index of each transaction's completion.
 * @param precedence An edge with several relations is labeled with the first match in this list.
 */
export function namedCycles(
  graph: DependencyGraph,
  completions: ArrayLike<number>,
  precedence: readonly number[],
): NamedCycle[] {
  const transactions = completions.length;
  const scratch = new Int32Array(graph.vertices).fill(-1);
  const all = precedence.reduce((mask, relations) => mask | relations, 0);
  const searches = new Searches();
  const found: NamedCycle[] = [];
  for (const members of components(graph, all | HUB, false, searches.workspace)) {
    const part = inducedSubgraph(graph, members, scratch);
    const isPathwise = members.length <= PATH_SEARCH_VERTICES_MAX && members.at(-1)! < transactions;
    const hashes = isPathwise
      ? members.map((member) => indexHash(completions[member]!))
      : undefined;
    for (const cycle of cyclesOf(part, precedence, searches, hashes)) {
      const vertices = cycle.vertices.map((at) => members[at]!);
      found.push({ name: cycle.name, ...withoutHubs({ ...cycle, vertices }, transactions) });
    }
  }
  return found;
}

/** State shared by the cycle searches across all components. */
class Searches {
  readonly workspace = new Workspace();
  readonly #states = new StateSearch();
  readonly #budgets = new Map(
    KINDS.map((kind) => [
      kind,
      { paths: { steps: PATH_SEARCH_STEPS_MAX }, states: { steps: STATE_SEARCH_STEPS_MAX } },
    ]),
  );
  readonly #impossible = new Map<string, ReadonlySet<string>>();

  /**
   * Finds a cycle of the given kind and returns its vertices. If `hashes` is provided, Elle's path
   * search runs first.
   */
  find(
    graph: DependencyGraph,
    kind: CycleKind,
    hashes: readonly number[] | undefined,
  ): number[] | undefined {
    const { paths, states } = this.#budgets.get(kind)!;
    if (hashes !== undefined && paths.steps > 0) {
      const cycle = searchCycle(graph, hashes, kind, paths);
      if (cycle !== undefined || paths.steps > 0) return cycle;
    }
    return this.#states.find(graph, kind, states);
  }

  /** Returns the cycle kinds ruled out by the consistency models that the history satisfies. */
  impossibleGiven(violated: ReadonlySet<ConsistencyModel>): ReadonlySet<string> {
    const satisfied = ACYCLIC.map(({ model }) => model).filter((model) => !violated.has(model));
    const name = satisfied.join(" ");
    const known = this.#impossible.get(name) ?? forbiddenBy(satisfied);
    this.#impossible.set(name, known);
    return known;
  }
}

function cyclesOf(
  graph: DependencyGraph,
  precedence: readonly number[],
  searches: Searches,
  hashes: readonly number[] | undefined,
): NamedCycle[] {
  const { workspace } = searches;
  const found: NamedCycle[] = [];
  const violated = new Set<ConsistencyModel>();
  const present = graph.relations.reduce((mask, relations) => mask | relations, 0);
  const acyclic = new Set<string>();
  for (const { model, anomaly, free, antiDependenciesApart } of ACYCLIC) {
    // Cache results by the edge types that actually occur in the graph. Different consistency
    // models can then share one search.
    const cacheKey = `${free & present} ${antiDependenciesApart}`;
    if (violated.has(model) || acyclic.has(cacheKey)) continue;
    const cycle = antiDependenciesApart
      ? anyNonadjacentCycle(graph, free, workspace)
      : anyCycle(graph, free, workspace);
    if (cycle === undefined) {
      acyclic.add(cacheKey);
      continue;
    }
    found.push({ name: anomaly, ...labelEdges(cycle, precedence) });
    for (const stronger of withStronger([model])) violated.add(stronger);
  }
  const skipped = new Set(searches.impossibleGiven(violated));
  for (const kind of KINDS) {
    if (skipped.has(kind.name)) continue;
    if (kind.required.some((mask) => (mask & present) === 0)) continue;
    if (kind.antiDependencies !== "none" && (present & RW) === 0) continue;
    const vertices = searches.find(graph, kind, hashes);
    if (vertices === undefined) continue;
    const cycle = labelEdges(cycleThrough(graph, vertices), precedence);
    const name = nameOf(cycle);
    if (kind.antiDependencies !== "none" && name !== kind.name) continue;
    found.push({ name, ...cycle });
    for (const implied of allImplied([kind.name])) skipped.add(implied);
  }
  return found;
}

function nameOf({ relations }: Cycle): string {
  return cycleName(relations.filter((relation) => relation !== HUB));
}

function labelEdges(cycle: Cycle, precedence: readonly number[]): Cycle {
  const relations = cycle.relations.map(
    (all) => precedence.find((relation) => (relation & all) !== 0) ?? HUB,
  );
  return { vertices: cycle.vertices, relations };
}

/**
 * Removes the auxiliary (hub) vertices from a cycle, leaving only those that represent
 * transactions.
 */
function withoutHubs(cycle: Cycle, transactions: number): Cycle {
  const kept = (_: number, at: number): boolean => cycle.vertices[at]! < transactions;
  return { vertices: cycle.vertices.filter(kept), relations: cycle.relations.filter(kept) };
}

/**
 * Returns the extra relation needed to detect the `forbidden` anomalies: REALTIME, PROCESS or 0.
 */
export function orderNeeded(forbidden: ReadonlySet<string>): number {
  const named = (suffix: string): boolean =>
    KINDS.some(({ name }) => name.endsWith(suffix) && forbidden.has(name));
  if (named("-realtime")) return REALTIME;
  return named("-process") ? PROCESS : 0;
}
