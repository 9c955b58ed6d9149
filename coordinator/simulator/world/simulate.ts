/**
 * Runs a scenario.
 *
 * @module
 */
import type { Message } from "../../../robots/engine/message.ts";
import type { ReplicaCodec } from "../../../robots/engine/replica.ts";
import { SYNC_CODEC } from "../../../robots/engine/state_replica.ts";
import type { RobotView, Truth } from "../invariants/checker.ts";
import { contentFreeCheckers, secretCheckers } from "../invariants/checkers.ts";
import type { QuiescenceHonesty } from "../invariants/quiescence_honesty.ts";
import { Watch } from "../invariants/watch.ts";
import { UPDATE_BYTES_MAX } from "../../../robots/secret/secret_replica.ts";
import { secretCodec } from "../../../robots/secret/codec.ts";
import { ResultPublishing } from "./secret/result_publishing.ts";
import { outcomeOf, type SimulationOutcome } from "./outcome.ts";
import type { Population } from "./population.ts";
import { SecretPopulation } from "./secret/population.ts";
import { SyncedPopulation } from "./secret/synced_population.ts";
import type { Scenario } from "./scenario.ts";
import type { Recorder } from "./step.ts";
import { TimingWheel } from "./timing_wheel.ts";
import { SimulationObserver } from "./observer.ts";
import { CROWD, World } from "./world.ts";
import { WorldFaults } from "./world_faults.ts";

export interface SimulateOptions {
  /** Receives every step; slows the run down tenfold. */
  readonly recorder?: Recorder;
  /** @default true */
  readonly checked?: boolean;
  /** Encodes every message, and not only those that a fault damages. @default false */
  readonly wire?: boolean;
  /**
   * Ends as soon as every robot knows every word, also under faults; then there is no winner, and
   * rounds count from the start. @default false
   */
  readonly untilConverged?: boolean;
  /** Whether all robots share one body; not with checkers or a recorder. @default for a crowd */
  readonly oneBody?: boolean;
  /** A wheel to use, emptied first: many small runs save the making of one each. */
  readonly wheel?: TimingWheel;
}

/**
 * Runs `scenario` to its end: faults, healing, convergence or the end of its patience; or to the
 * first thing that a checker objects to.
 */
export function simulate(scenario: Scenario, options: SimulateOptions = {}): SimulationOutcome {
  const { recorder, checked = true } = options;
  const { strategy, words } = scenario;
  if (strategy !== undefined) {
    const population = new SyncedPopulation(scenario, strategy);
    const { secret } = population;
    const checkers = checked ? contentFreeCheckers(truthOf(scenario, secret)) : undefined;
    const watch = checkers && new Watch<RobotView, Message<undefined, Uint8Array>>(checkers.all);
    const inhabitants = { scenario, population, secret, codec: SYNC_CODEC, watch };
    return live(inhabitants, checkers?.honesty, options);
  }
  const looked = checked || recorder !== undefined;
  const oneBody = options.oneBody ?? (!looked && scenario.robots >= CROWD);
  const population = new SecretPopulation(scenario, oneBody);
  const checkers = checked ? secretCheckers(truthOf(scenario, population)) : undefined;
  const watch = checkers && new Watch(checkers.all);
  const codec = secretCodec(words);
  const inhabitants = { scenario, population, secret: population, codec, watch };
  return live(inhabitants, checkers?.honesty, options);
}

interface Inhabitants<Summary, Update> {
  readonly scenario: Scenario;
  readonly population: Population<Summary, Update, RobotView>;
  /** The same, as those see them who look at what robots know. */
  readonly secret: SecretPopulation;
  readonly codec: ReplicaCodec<Summary, Update>;
  readonly watch: Watch<RobotView, Message<Summary, Update>> | undefined;
}

function live<Summary, Update>(
  { scenario, population, secret, codec, watch }: Inhabitants<Summary, Update>,
  honesty: QuiescenceHonesty | undefined,
  { recorder, wire = false, untilConverged = false, wheel = new TimingWheel() }: SimulateOptions,
): SimulationOutcome {
  wheel.clear();
  const faults = new WorldFaults(scenario, population);
  const witness = new SimulationObserver({ population, faults, watch, recorder });
  const world = new World({
    scenario,
    population,
    codec,
    wheel,
    faults,
    witness,
    wire,
    untilConverged,
    publishing: (generations, nowUs) =>
      new ResultPublishing({
        population: secret,
        wheel,
        faults,
        witness,
        crash: (robot, why) => generations.crash(robot, scenario.gossipMs, why, nowUs()),
        wrong: (robot) => generations.panic(robot, "the whole is not the secret", nowUs()),
      }),
  });
  world.run();
  return outcomeOf(world, witness, faults, {
    earlyDone: honesty?.earlyCount ?? 0,
    done: honesty?.doneCount ?? 0,
  });
}

function truthOf(scenario: Scenario, population: SecretPopulation): Truth {
  const { robots, exchange, fanout, quietMs, inboxMax } = scenario;
  const { words } = population;
  return { robots, words, exchange, fanout, quietMs, inboxMax, updateBytesMax: UPDATE_BYTES_MAX };
}
