/**
 * Adapts the invariants of a system to the simulator's checker interface.
 *
 * @module
 */
import type { Checker } from "../../invariants/checker.ts";
import { Findings } from "../../invariants/findings.ts";
import type { LifecycleListener } from "./node_instance.ts";
import type { Invariant, InvariantContext } from "./system.ts";

interface Outcome<Node> {
  readonly nodes: readonly InvariantContext<Node>[];
  readonly converged: boolean;
}

const CONVERGENCE = "convergence";

/** Checker name for a run that tested nothing because no client operation was executed. */
export const NO_OPERATIONS = "no_operations";

export class InvariantCheckers<Operation, Node> implements LifecycleListener<Operation, Node> {
  readonly checkers: readonly Checker<number, never>[];
  readonly #invariants: readonly (readonly [Invariant<Node, Operation>, Findings])[];
  readonly #contextOf: (index: number, node: Node) => InvariantContext<Node>;
  #hasOperated = false;

  constructor(
    invariants: readonly Invariant<Node, Operation>[],
    contextOf: (index: number, node: Node) => InvariantContext<Node>,
    outcome: () => Outcome<Node>,
  ) {
    this.#contextOf = contextOf;
    this.#invariants = invariants.map((each) => [each, new Findings(each.name)]);
    const convergence = new Findings(CONVERGENCE);
    const activity = new Findings(NO_OPERATIONS);
    this.checkers = [
      Object.assign(convergence, {
        ended(_nodes: readonly number[], atMs: number): void {
          if (!outcome().converged)
            convergence.report(atMs, -1, "nodes did not converge after faults ended");
        },
      }),
      ...this.#invariants.map(([invariant, findings]) =>
        Object.assign(findings, {
          ended(_nodes: readonly number[], atMs: number): void {
            const { nodes, converged } = outcome();
            if (converged) reportIfViolated(findings, atMs, -1, invariant.atEnd?.(nodes));
          },
        }),
      ),
      Object.assign(activity, {
        ended: (_nodes: readonly number[], atMs: number): void => {
          if (this.#hasOperated) return;
          activity.report(
            atMs,
            -1,
            "no client operation ran; increase --fault-duration (faultsMs)",
          );
        },
      }),
    ];
  }

  afterOperation(index: number, node: Node, operation: Operation, result: unknown): void {
    this.#hasOperated = true;
    const context = this.#contextOf(index, node);
    for (const [invariant, findings] of this.#invariants)
      reportIfViolated(
        findings,
        context.atMs,
        index,
        invariant.afterOperation?.(context, operation, result),
      );
  }

  afterStep(index: number, node: Node): void {
    const context = this.#contextOf(index, node);
    for (const [invariant, findings] of this.#invariants)
      reportIfViolated(findings, context.atMs, index, invariant.afterStep?.(context));
  }
}

function reportIfViolated(
  findings: Findings,
  atMs: number,
  index: number,
  violation: string | undefined,
): void {
  if (violation !== undefined) findings.report(atMs, index, violation);
}
