/**
 * Finds the cycles among transactions and their names, component by component. In each it first
 * determines which models a cycle rules out at all. Then it searches for one cycle of each
 * remaining kind, the worst first, and skips kinds that are implied by one that was found. Elle
 * does the same.
 *
 * @module
 */
import { allImplied } from "./anomalies.ts";
import { anyCycle, anyCycleApart, cycleThrough } from "./any_cycle.ts";
import type { Cycle } from "./any_cycle.ts";
import { Workspace, components } from "./components.ts";
import { searchCycle } from "./cycle_search.ts";
import { ACYCLIC, KINDS, cycleName } from "./cycle_kinds.ts";
import type { CycleKind } from "./cycle_kinds.ts";
import { HUB, PROCESS, REALTIME, RW_REALTIME, antiReasons, restricted } from "./graph.ts";
import type { Graph } from "./graph.ts";
import { forbiddenBy, withStronger } from "./models.ts";
import type { ConsistencyModel } from "./models.ts";
import { StateSearch } from "./state_search.ts";
import { placeHash } from "./visiting_order.ts";

/** A component of more transactions, or with hubs, is not searched path by path: too many paths. */
const PATHWISE_MAX = 256;
/**
 * Edges that all searches for one kind may take together: by paths, and by states. All kinds take some
 * seconds at most. Each has its own, so that what is there a thousand times hides nothing else.
 */
const PATHWISE_STEPS = 250_000;
const STATEWISE_STEPS = 4_000_000;

/** A cycle and its name; the vertices are transactions. */
export interface NamedCycle extends Cycle {
  readonly name: string;
}

/**
 * The cycles of the graph that are worth telling. Of an edge's reasons that one counts which comes first
 * in `precedence`. `places` are those of the transactions' completions in the history.
 */
export function namedCycles(
  graph: Graph,
  places: ArrayLike<number>,
  precedence: readonly number[],
): NamedCycle[] {
  const transactions = places.length;
  const scratch = new Int32Array(graph.vertices).fill(-1);
  const all = precedence.reduce((mask, why) => mask | why, 0);
  const searches = new Searches();
  const found: NamedCycle[] = [];
  for (const members of components(graph, all | HUB, false, searches.workspace)) {
    const part = restricted(graph, members, scratch);
    const isPathwise = members.length <= PATHWISE_MAX && members.at(-1)! < transactions;
    const hashes = isPathwise ? members.map((member) => placeHash(places[member]!)) : undefined;
    for (const cycle of cyclesOf(part, precedence, searches, hashes)) {
      const vertices = cycle.vertices.map((at) => members[at]!);
      found.push({ name: cycle.name, ...withoutHubs({ ...cycle, vertices }, transactions) });
    }
  }
  return found;
}

/** State that the searches of all components share. */
class Searches {
  readonly workspace = new Workspace();
  readonly #states = new StateSearch();
  readonly #budgets = new Map(
    KINDS.map((kind) => [
      kind,
      { paths: { steps: PATHWISE_STEPS }, states: { steps: STATEWISE_STEPS } },
    ]),
  );
  readonly #impossible = new Map<string, ReadonlySet<string>>();

  /**
   * The vertices of a cycle of this kind. If `hashes` are given it searches by paths, like Elle,
   * which does not know anti-dependencies of real time.
   */
  find(
    graph: Graph,
    kind: CycleKind,
    hashes: readonly number[] | undefined,
    present: number,
  ): number[] | undefined {
    const { paths, states } = this.#budgets.get(kind)!;
    if (hashes !== undefined && paths.steps > 0) {
      const cycle = searchCycle(graph, hashes, kind, paths);
      const isWhole = paths.steps > 0 && (present & kind.free & RW_REALTIME) === 0;
      if (cycle !== undefined || isWhole) return cycle;
    }
    return this.#states.find(graph, kind, states);
  }

  /** Kinds that cannot exist because a model that forbids them may still hold. */
  impossibleGiven(broken: ReadonlySet<ConsistencyModel>): ReadonlySet<string> {
    const unbroken = ACYCLIC.map(({ model }) => model).filter((model) => !broken.has(model));
    const name = unbroken.join(" ");
    const known = this.#impossible.get(name) ?? forbiddenBy(unbroken);
    this.#impossible.set(name, known);
    return known;
  }
}

function cyclesOf(
  graph: Graph,
  precedence: readonly number[],
  searches: Searches,
  hashes: readonly number[] | undefined,
): NamedCycle[] {
  const { workspace } = searches;
  const found: NamedCycle[] = [];
  const broken = new Set<ConsistencyModel>();
  const present = graph.why.reduce((mask, why) => mask | why, 0);
  const sound = new Set<string>();
  for (const { model, anomaly, free, antiDependenciesApart } of ACYCLIC) {
    // Without a real-time order, a model that adds it has the same result.
    const asked = `${free & present} ${antiDependenciesApart}`;
    if (broken.has(model) || sound.has(asked)) continue;
    const cycle = antiDependenciesApart
      ? anyCycleApart(graph, free, workspace)
      : anyCycle(graph, free, workspace);
    if (cycle === undefined) {
      sound.add(asked);
      continue;
    }
    found.push({ name: anomaly, ...oneReasonEach(cycle, precedence) });
    for (const stronger of withStronger([model])) broken.add(stronger);
  }
  const needless = new Set(searches.impossibleGiven(broken));
  for (const kind of KINDS) {
    if (needless.has(kind.name)) continue;
    if (kind.required.some((mask) => (mask & present) === 0)) continue;
    if (kind.antiDependencies !== "none" && (present & antiReasons(kind.free)) === 0) continue;
    const vertices = searches.find(graph, kind, hashes, present);
    if (vertices === undefined) continue;
    const whole = cycleThrough(graph, vertices);
    let cycle = oneReasonEach(whole, precedence);
    let name = nameOf(cycle);
    // Elle calls an edge an anti-dependency though time alone would do, and then drops the cycle.
    if (name !== kind.name && (present & kind.free & RW_REALTIME) !== 0) {
      cycle = oneReasonEach(whole, antiDependenciesLast(precedence));
      name = nameOf(cycle);
    }
    if (kind.antiDependencies !== "none" && name !== kind.name) continue;
    found.push({ name, ...cycle });
    for (const implied of allImplied([kind.name])) needless.add(implied);
  }
  return found;
}

function nameOf({ why }: Cycle): string {
  return cycleName(why.filter((reason) => reason !== HUB));
}

function antiDependenciesLast(precedence: readonly number[]): number[] {
  const anti = precedence.filter((why) => (why & antiReasons(RW_REALTIME)) !== 0);
  return [...precedence.filter((why) => !anti.includes(why)), ...anti];
}

function oneReasonEach(cycle: Cycle, precedence: readonly number[]): Cycle {
  const why = cycle.why.map((all) => precedence.find((reason) => (reason & all) !== 0) ?? HUB);
  return { vertices: cycle.vertices, why };
}

/** An edge into a hub stands for that which leads to where the hub leads. */
function withoutHubs(cycle: Cycle, transactions: number): Cycle {
  const kept = (_: number, at: number): boolean => cycle.vertices[at]! < transactions;
  return { vertices: cycle.vertices.filter(kept), why: cycle.why.filter(kept) };
}

/** Whether a cycle of this name needs the order in time, or that within a process. */
export function orderNeeded(forbidden: ReadonlySet<string>): number {
  const named = (suffix: string): boolean =>
    KINDS.some(({ name }) => name.endsWith(suffix) && forbidden.has(name));
  if (named("-realtime")) return REALTIME;
  return named("-process") ? PROCESS : 0;
}
