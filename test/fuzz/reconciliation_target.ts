/**
 * Fuzzing target for the gossip envelope, every reconciliation strategy and CRDT entries.
 *
 * @module
 */
import { ByteWriter } from "../../lib/bytes.ts";
import type { Entries } from "../../crdt/types/entries.ts";
import { LwwMap } from "../../crdt/types/lww_map.ts";
import { PnCounter } from "../../crdt/types/pn_counter.ts";
import { TxnRegister } from "../../crdt/types/txn_register.ts";
import { robotId } from "../../lib/ids.ts";
import { seededRandom } from "../../lib/random.ts";
import { InvalidValueError } from "../../lib/errors.ts";
import { gossipOver } from "../../crdt/gossip/gossip.ts";
import { STRATEGY_NAMES, type StrategyName } from "../../crdt/reconcile/strategy.ts";
import { checksumOf } from "../../lib/checksum.ts";
import type { TransportHandlers } from "../../lib/transport/transport.ts";
import { createMemoryNetwork } from "../mesh/membership/membership_helpers.ts";
import type { MeshSimulation } from "../support/simulated_mesh.ts";
import type { Target } from "./episode.ts";
import { readProtobuf, type Sample, traceFields } from "./fields.ts";

type CreateReplica = (id: string) => {
  readonly state: Entries;
  readonly write: (index: number) => unknown;
};

const REPLICAS: readonly CreateReplica[] = [
  (id) => {
    const state = new LwwMap(id);
    return { state, write: (index) => state.set(`${id}${index}`, Uint8Array.of(index), index) };
  },
  (id) => {
    const state = new TxnRegister(id);
    return {
      state,
      write: (index) => [
        state.commit(new Map([[`${id}${index}`, Uint8Array.of(index)]]), index),
        state.registers(),
      ],
    };
  },
  (id) => {
    const state = new PnCounter(id);
    return { state, write: (index) => [state.add(index), state.value] };
  },
];

export const reconciliation: Target = async (sim, mutator) => {
  const victims = STRATEGY_NAMES.flatMap((strategy) =>
    startPair(sim, strategy, mutator.pick(REPLICAS)),
  );
  await sim.sleep(1500);
  return {
    attack() {
      const { samples, inject } = mutator.pick(victims);
      const bytes = mutator.message(mutator.pick(samples));
      // The envelope ends with a one-byte tag and a four-byte checksum.
      const end = bytes.length - 5;
      if (end > 0) bytes.set(new ByteWriter().fixed(checksumOf(bytes, end)).finish(), end + 1);
      inject(bytes);
    },
    use() {
      try {
        mutator.pick(victims).write(1);
      } catch (error) {
        // A peer can use up the sequence numbers or totals of these types; see docs/SECURITY.md.
        if (!(error instanceof InvalidValueError)) throw error;
      }
    },
  };
};

/** Starts two replicas with different entries, and captures the first messages that they receive. */
function startPair(sim: MeshSimulation, strategy: StrategyName, create: CreateReplica) {
  const network = createMemoryNetwork(sim);
  const robots = ["peer", "victim"].map(robotId);
  const { nowMs, after } = sim.cluster;
  const every = (periodMs: number, action: () => void): (() => void) =>
    after(periodMs, () => [action(), every(periodMs, action)]);
  return robots.map((id) => {
    const transport = network.transport(id);
    const { state, write } = create(id);
    const samples: Sample[] = [];
    const start = transport.start.bind(transport);
    let deliver: TransportHandlers["message"];
    transport.start = (handlers) => {
      deliver = (bytes, source) => handlers.message(bytes, source);
      const message: typeof deliver = (bytes, source) => {
        if (samples.length === 12) return deliver(bytes, source);
        samples.push(traceFields(bytes, (copy) => [readProtobuf(copy), deliver(copy, source)]));
      };
      return start({ ...handlers, message });
    };
    for (let index = 0; index < 10; index++) write(index);
    const random = seededRandom(id);
    gossipOver({ transport, robots, nowMs, after, every, random, log: () => {} }, state, {
      strategy,
      periodMs: 2000,
    });
    return { samples, write, inject: (bytes: Uint8Array) => deliver(bytes, "peer") };
  });
}
