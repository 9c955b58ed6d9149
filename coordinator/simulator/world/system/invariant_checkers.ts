/**
 * The invariants of a system as checkers of its world.
 *
 * @module
 */
import type { Checker } from "../../invariants/checker.ts";
import { Findings } from "../../invariants/findings.ts";
import type { LifecycleListener } from "./system_life.ts";
import type { Invariant, Occasion } from "./system.ts";

interface Outcome<Node> {
  readonly nodes: readonly Occasion<Node>[];
  readonly converged: boolean;
}

export const CONVERGENCE = "convergence";

export class InvariantCheckers<Operation, Node> implements LifecycleListener<Operation, Node> {
  readonly checkers: readonly Checker<number, never>[];
  readonly #invariants: readonly (readonly [Invariant<Node, Operation>, Findings])[];
  readonly #occasion: (index: number, node: Node) => Occasion<Node>;

  constructor(
    invariants: readonly Invariant<Node, Operation>[],
    occasion: (index: number, node: Node) => Occasion<Node>,
    outcome: () => Outcome<Node>,
  ) {
    this.#occasion = occasion;
    this.#invariants = invariants.map((each) => [each, new Findings(each.name)]);
    const convergence = new Findings(CONVERGENCE);
    this.checkers = [
      Object.assign(convergence, {
        ended(_nodes: readonly number[], atMs: number): void {
          if (!outcome().converged)
            convergence.report(atMs, -1, "all nodes must agree after all faults: they do not");
        },
      }),
      ...this.#invariants.map(([invariant, findings]) =>
        Object.assign(findings, {
          ended(_nodes: readonly number[], atMs: number): void {
            const { nodes, converged } = outcome();
            if (converged) note(findings, atMs, -1, invariant.ended?.(nodes));
          },
        }),
      ),
    ];
  }

  operated(index: number, node: Node, operation: Operation, result: unknown): void {
    const at = this.#occasion(index, node);
    for (const [invariant, findings] of this.#invariants)
      note(findings, at.atMs, index, invariant.operated?.(at, operation, result));
  }

  stepped(index: number, node: Node): void {
    const at = this.#occasion(index, node);
    for (const [invariant, findings] of this.#invariants)
      note(findings, at.atMs, index, invariant.stepped?.(at));
  }
}

function note(findings: Findings, atMs: number, index: number, what: string | undefined): void {
  if (what !== undefined) findings.report(atMs, index, what);
}
