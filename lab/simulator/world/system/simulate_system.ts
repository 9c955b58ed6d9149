/**
 * Runs a {@linkcode System} through a scenario.
 *
 * @module
 */
import { parseJson, stringifyJson } from "../../../../lib/json.ts";
import type { GossipMessage } from "../../../../robots/engine/message.ts";
import type { ReplicaCodec } from "../../../../robots/engine/replica.ts";
import { CheckerSet } from "../../invariants/checker_set.ts";
import { SimulationObserver } from "../observer.ts";
import { outcomeOf, type SimulationOutcome } from "../outcome.ts";
import type { Scenario } from "../scenario.ts";
import type { SimulateOptions } from "../simulate.ts";
import { TimingWheel } from "../timing_wheel.ts";
import { World } from "../world.ts";
import { WorldFaults } from "../world_faults.ts";
import { checkScenarioFields } from "./check_scenario.ts";
import { checkSystem } from "./check_system.ts";
import { guardedSystem } from "./guarded_system.ts";
import { HookGuard } from "./hook_guard.ts";
import { InvariantCheckers } from "./invariant_checkers.ts";
import type { MessageCodec, InvariantContext, System, SystemNode } from "./system.ts";
import { SystemPopulation } from "./system_population.ts";

/**
 * Creates a simulator for `system`. Each node receives one client operation every `gossipMs` until
 * `faultsMs`. The scenario's `words`, `copies` and `exchange` are ignored.
 *
 * @returns A function that runs one scenario synchronously. It reports invariant violations in the
 *   outcome and propagates exceptions thrown by nodes. Only the `recorder` and `wheel` options
 *   apply. A run without a client operation has a `no_operations` violation.
 * @throws InvalidTypeError if `system` is malformed. The returned function throws it if the
 *   scenario or an invariant is malformed, or if a hook is asynchronous or returns the wrong type.
 * @throws InvalidValueError from the returned function if the scenario's fault plan is invalid
 *   or names a robot that does not exist.
 */
export function simulateSystem<M, Operation, Node extends SystemNode<M, Operation>>(
  system: System<M, Operation, Node>,
): (scenario: Scenario, options?: SimulateOptions) => SimulationOutcome {
  checkSystem(system);
  return (scenario, options = {}) => {
    checkScenarioFields(scenario);
    return HookGuard.run((guard) =>
      runScenario(guardedSystem(system, guard), guard, scenario, options),
    );
  };
}

function runScenario<M, Operation, Node extends SystemNode<M, Operation>>(
  system: System<M, Operation, Node>,
  guard: HookGuard,
  scenario: Scenario,
  { recorder, wheel = new TimingWheel() }: SimulateOptions,
): SimulationOutcome {
  const codec = replicaCodec(system.codec ?? JSON_CODEC);
  wheel.clear();
  const contextOf = (index: number, node: Node): InvariantContext<Node> => ({
    node,
    id: population.ids[index]!,
    atMs: world.nowUs / 1000,
  });
  const invariants = new InvariantCheckers(system.invariants(), contextOf, () => ({
    nodes: population.nodes.flatMap((node, index) => (node ? [contextOf(index, node)] : [])),
    converged: population.converged,
  }));
  const listener = {
    afterStep: (index: number, node: Node) => invariants.afterStep(index, node),
    afterOperation: (index: number, node: Node, operation: Operation, result: unknown) => {
      observer.operated(index, operation, result);
      invariants.afterOperation(index, node, operation, result);
    },
  };
  const population: SystemPopulation<M, Operation, Node> = new SystemPopulation({
    system,
    guard,
    scenario,
    listener,
    trueMs: () => world.nowUs / 1000,
  });
  const faults = new WorldFaults(scenario, population);
  const checkerSet = new CheckerSet<number, GossipMessage<undefined, M>>(invariants.checkers);
  const observer = new SimulationObserver<undefined, M, number>({
    population,
    faults,
    checkerSet,
    recorder,
  });
  const world = new World<undefined, M, number>({
    scenario,
    population,
    codec,
    wheel,
    faults,
    observer,
    // Encode every message, because a node may mutate an object after sending it.
    wire: true,
    untilConverged: false,
  });
  world.run();
  return outcomeOf(world, observer, faults);
}

/** Decoding cannot fail: corrupted messages are rejected before they reach this codec. */
const JSON_CODEC = {
  encode: (message: unknown) => new TextEncoder().encode(stringifyJson(message)),
  decode: (bytes: Uint8Array) => parseJson(new TextDecoder().decode(bytes)) as never,
};

function replicaCodec<M>({ encode, decode }: MessageCodec<M>): ReplicaCodec<undefined, M> {
  return {
    encodeSummary: () => new Uint8Array(),
    decodeSummary: () => undefined,
    encodeUpdate: encode,
    decodeUpdate: decode,
  };
}
