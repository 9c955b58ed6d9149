/**
 * Simulates scoreboards with all three merge rules under faults. Every node must converge to the
 * same ranking without losing an acknowledged score.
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
  startMeshInstance,
  BYTES,
  type MeshInstance,
} from "../../coordinator/simulator/world/system/mesh_instance.ts";
import type {
  Invariant,
  System,
  SystemNode,
} from "../../coordinator/simulator/world/system/system.ts";

/** Number of players. It is small so that writes often conflict. */
const PLAYER_COUNT = 4;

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
  /** Writes that the node has made since it last started. */
  readonly writes: readonly Write[];
}

const scoresSystem: System<Uint8Array, ScoresOperation, ScoresNode> = {
  codec: BYTES,
  create(environment) {
    const generation = startMeshInstance(environment);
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
    player: `p${randomBelow(random, PLAYER_COUNT)}`,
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

/** Wraps a simulated mesh node in the subset of the `Mesh` API that score storage uses. */
function meshOf(generation: MeshInstance): ScoresMesh {
  const map = (name: string, options?: { readonly merge?: "sum" }): unknown =>
    options?.merge === undefined
      ? new MeshMap(generation.store, name)
      : new MergedMap(generation.store, name, options.merge);
  return { map: map as ScoresMesh["map"], nowMs: () => generation.core.nowMs() };
}

/** Returns the ranking without the writer field, which need not match across nodes. */
function rankingOf(board: Scoreboard): Omit<Player, "by">[] {
  return [...board.from(0)].map(({ id, score, atMs, nanos }) => ({ id, score, atMs, nanos }));
}

function noScoreLost(): Invariant<ScoresNode, ScoresOperation> {
  const generations = new Set<readonly Write[]>();
  return {
    name: "no_score_lost",
    afterOperation({ node }) {
      generations.add(node.writes);
      return undefined;
    },
    atEnd([first]) {
      const writes = [...generations].flat();
      for (let i = 0; i < PLAYER_COUNT; i++) {
        for (const rule of ["max", "sum"] as const) {
          const playerWrites = writes.filter(
            (each) => each.rule === rule && each.player === `p${i}`,
          );
          const [min, max] = [playerWrites.filter((each) => each.isAcknowledged), playerWrites].map(
            (each) => aggregate(rule, each),
          ) as [number, number];
          const score = first!.node.boards[rule].get(`p${i}`)?.score ?? 0;
          if (score < min || score > max)
            return `${rule} score of p${i} must be from ${min} to ${max}, got ${score}`;
        }
      }
      return undefined;
    },
  };
}

function aggregate(rule: "max" | "sum", writes: readonly Write[]): number {
  const scores = writes.map(({ score }) => score);
  return rule === "max" ? Math.max(0, ...scores) : scores.reduce((sum, score) => sum + score, 0);
}

/** Checks that the incrementally maintained ranking is complete and sorted. */
function ranksInOrder(): Invariant<ScoresNode, ScoresOperation> {
  return {
    name: "ranks_in_order",
    afterStep({ node }) {
      for (const rule of SCORE_RULES) {
        const players = [...node.boards[rule].from(0)];
        const isSorted = players.every(
          (each, i) => i === 0 || compareRanks(players[i - 1]!, each) < 0,
        );
        if (!isSorted || players.length !== node.boards[rule].size)
          return `ranking must be complete and sorted, got ${JSON.stringify(players)}`;
      }
      return undefined;
    },
  };
}
