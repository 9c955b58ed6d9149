/**
 * Runs a {@linkcode System} through a scenario, like the secret's robots.
 *
 * @module
 */
import { parseJson, stringifyJson } from "../../../../robots/engine/json.ts";
import type { Message } from "../../../../robots/engine/message.ts";
import type { ReplicaCodec } from "../../../../robots/engine/replica.ts";
import { Watch } from "../../invariants/watch.ts";
import { SimulationObserver } from "../observer.ts";
import { outcomeOf, type SimulationOutcome } from "../outcome.ts";
import type { Scenario } from "../scenario.ts";
import type { SimulateOptions } from "../simulate.ts";
import { TimingWheel } from "../timing_wheel.ts";
import { World } from "../world.ts";
import { WorldFaults } from "../world_faults.ts";
import { InvariantCheckers } from "./invariant_checkers.ts";
import type { MessageCodec, Occasion, System, SystemNode } from "./system.ts";
import { SystemPopulation } from "./system_population.ts";

/**
 * A simulator for one system. Sweeps, shrinking and replay work as for the secret. Words, copies
 * and exchange have no meaning here; clients send each node an operation once in `gossipMs`, until
 * `faultsMs`.
 */
export function simulateSystem<M, Operation, Node extends SystemNode<M, Operation>>(
  system: System<M, Operation, Node>,
): (scenario: Scenario, options?: SimulateOptions) => SimulationOutcome {
  const codec = replicaCodec(system.codec ?? JSON_CODEC);
  return (scenario, { recorder, wheel = new TimingWheel() } = {}) => {
    wheel.clear();
    const occasion = (index: number, node: Node): Occasion<Node> => ({
      node,
      id: population.ids[index]!,
      atMs: world.nowUs / 1000,
    });
    const invariants = new InvariantCheckers(system.invariants(), occasion, () => ({
      nodes: population.nodes.flatMap((node, index) => (node ? [occasion(index, node)] : [])),
      converged: population.converged,
    }));
    const listener = {
      stepped: (index: number, node: Node) => invariants.stepped(index, node),
      operated: (index: number, node: Node, operation: Operation, result: unknown) => {
        witness.operated(index, operation, result);
        invariants.operated(index, node, operation, result);
      },
    };
    const population: SystemPopulation<M, Operation, Node> = new SystemPopulation({
      system,
      scenario,
      listener,
      trueMs: () => world.nowUs / 1000,
    });
    const faults = new WorldFaults(scenario, population);
    const watch = new Watch<number, Message<undefined, M>>(invariants.checkers);
    const witness = new SimulationObserver<undefined, M, number>({
      population,
      faults,
      watch,
      recorder,
    });
    const world = new World<undefined, M, number>({
      scenario,
      population,
      codec,
      wheel,
      faults,
      witness,
      // A node may change an object after it has sent it.
      wire: true,
      untilConverged: false,
    });
    world.run();
    return outcomeOf(world, witness, faults);
  };
}

/** What comes back is what was sent: bytes that were damaged do not get here. */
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
