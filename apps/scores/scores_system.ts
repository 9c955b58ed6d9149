/**
 * Scores in the simulated world, by each rule at once: players get scores at any node while everything goes wrong.
 * All nodes must come to have the same ranks, and no acknowledged score may be lost.
 *
 * @module
 */
import { randomBelow } from "../../robots/engine/random.ts";
import { MeshMap } from "../../robots/mesh/collections.ts";
import { MergedMap } from "../../robots/mesh/merged_map.ts";
import { compareRanks, type Player } from "./core/player.ts";
import { Scoreboard } from "./core/scoreboard.ts";
import {
  SCORE_RULES,
  type ScoreRule,
  type ScoresMesh,
  sharedScores,
} from "./core/shared_scores.ts";
import {
  beginMeshGeneration,
  BYTES,
  type MeshGeneration,
} from "../../coordinator/simulator/world/system/mesh_life.ts";
import type {
  Invariant,
  System,
  SystemNode,
} from "../../coordinator/simulator/world/system/system.ts";

/** Few, so that writes meet. */
const PLAYERS = 4;

const SCORE_MAX = 20;

interface ScoresOperation {
  readonly rule: ScoreRule;
  readonly player: string;
  readonly score: number;
}

interface Write extends ScoresOperation {
  isAcknowledged: boolean;
}

interface ScoresNode extends SystemNode<Uint8Array, ScoresOperation> {
  readonly boards: Readonly<Record<ScoreRule, Scoreboard>>;
  /** Of this life. */
  readonly writes: readonly Write[];
}

export const scoresSystem: System<Uint8Array, ScoresOperation, ScoresNode> = {
  codec: BYTES,
  create(environment) {
    const generation = beginMeshGeneration(environment);
    const mesh = meshOf(generation);
    const board = (rule: ScoreRule): Scoreboard =>
      new Scoreboard(sharedScores(mesh, rule), () => mesh.nowMs());
    const boards = { last: board("last"), max: board("max"), sum: board("sum") };
    const writes: Write[] = [];
    return {
      boards,
      writes,
      receive: (message) => generation.core.receive(message),
      operate(operation) {
        const { rule, player, score } = operation;
        const write = { ...operation, isAcknowledged: false };
        writes.push(write);
        boards[rule].write(player, score);
        generation.flush(() => (write.isAcknowledged = true));
        return boards[rule].get(player)?.score;
      },
    };
  },
  operation: (random) => ({
    rule: SCORE_RULES[randomBelow(random, SCORE_RULES.length)]!,
    player: `p${randomBelow(random, PLAYERS)}`,
    score: 1 + randomBelow(random, SCORE_MAX),
  }),
  invariants: () => [noScoreLost(), ranksInOrder()],
  converged(nodes) {
    const [first, ...others] = nodes.map(({ boards }) =>
      JSON.stringify(SCORE_RULES.map((rule) => rankingOf(boards[rule]))),
    );
    return others.every((each) => each === first);
  },
};

export default scoresSystem;

/** The collections of a mesh, as `Mesh` makes them. */
function meshOf(generation: MeshGeneration): ScoresMesh {
  const map = (name: string, options?: { readonly merge?: "sum" }): unknown =>
    options?.merge === undefined
      ? new MeshMap(generation.store, name)
      : new MergedMap(generation.store, name, options.merge);
  return { map: map as ScoresMesh["map"], nowMs: () => generation.core.nowMs() };
}

/** Who wrote a score is not a part of it. */
function rankingOf(board: Scoreboard): Omit<Player, "by">[] {
  return [...board.from(0)].map(({ id, score, atMs, nanos }) => ({ id, score, atMs, nanos }));
}

function noScoreLost(): Invariant<ScoresNode, ScoresOperation> {
  const generations = new Set<readonly Write[]>();
  return {
    name: "no_score_lost",
    operated({ node }) {
      generations.add(node.writes);
      return undefined;
    },
    ended([any]) {
      const writes = [...generations].flat();
      for (let i = 0; i < PLAYERS; i++) {
        for (const rule of ["max", "sum"] as const) {
          const own = writes.filter((each) => each.rule === rule && each.player === `p${i}`);
          const [least, most] = [own.filter((each) => each.isAcknowledged), own].map((each) =>
            amount(rule, each),
          ) as [number, number];
          const score = any!.node.boards[rule].get(`p${i}`)?.score ?? 0;
          if (score < least || score > most)
            return `the ${rule} of p${i} must be ${least} to ${most}: it is ${score}`;
        }
      }
      return undefined;
    },
  };
}

function amount(rule: "max" | "sum", writes: readonly Write[]): number {
  const scores = writes.map(({ score }) => score);
  return rule === "max" ? Math.max(0, ...scores) : scores.reduce((sum, score) => sum + score, 0);
}

/** The order that is kept is the one that sorting gives. */
function ranksInOrder(): Invariant<ScoresNode, ScoresOperation> {
  return {
    name: "ranks_in_order",
    stepped({ node }) {
      for (const rule of SCORE_RULES) {
        const players = [...node.boards[rule].from(0)];
        const isSorted = players.every(
          (each, i) => i === 0 || compareRanks(players[i - 1]!, each) < 0,
        );
        if (!isSorted || players.length !== node.boards[rule].size)
          return `all players must be in order: got ${JSON.stringify(players)}`;
      }
      return undefined;
    },
  };
}
