/**
 * The robots of a run at one moment, and the messages between them.
 *
 * @module
 */
import { isUp, type Knowledge } from "./robots.ts";
import { drawTraffic, type Moment, trafficAt, wayNear } from "./ring_messages.ts";
import { dividedSeats, type Seats, seatsOf } from "./ring_seats.ts";
import type { FaultFacts, Run } from "./run.ts";
import type { Surface } from "./surface.ts";

/** Circles that are at least this large have their names in them. */
const NAMED_RADIUS = 12;

/** Shades of knowledge: one path for each is quick for any number of robots. */
const SHADES = 12;

/** How far a cut moves the parts of the ring, as a share of its size. */
const GAP = 0.1;

/** Draws it; returns 1 when every message is there, 2 when it is every second one, and so on. */
export function drawRing(run: Run, moment: Moment, sheet: Surface): number {
  const seats = seatsAt(run, moment, sheet);
  const traffic = trafficAt(run, moment, seats);
  sheet.context.translate(sheet.width / 2, sheet.height / 2);
  drawTraffic(run, traffic, moment, seats, sheet);
  drawRobots(run, moment, seats, sheet);
  return traffic.every;
}

/** The robot or the message under a point of the canvas. */
export function seenAt(
  run: Run,
  moment: Moment,
  sheet: Surface,
  canvasX: number,
  canvasY: number,
): Pick<Moment, "robot" | "way"> {
  const seats = seatsAt(run, moment, sheet);
  const [x, y] = [canvasX - sheet.width / 2, canvasY - sheet.height / 2];
  const distance = (robot: number): number => Math.hypot(seats.x[robot]! - x, seats.y[robot]! - y);
  const reach = Math.max(seats.radius, 8) + 4;
  const robots = [...run.facts.nodes.keys()].filter((robot) => distance(robot) <= reach);
  const [nearest] = robots.sort((a, b) => distance(a) - distance(b));
  if (nearest !== undefined) return { robot: nearest, way: undefined };
  return { robot: undefined, way: wayNear(trafficAt(run, moment, seats), x, y) };
}

function seatsAt({ facts }: Run, { atS, fadeS }: Moment, { width, height }: Surface): Seats {
  const size = Math.min(width, height);
  const cut = facts.faults.findLast(
    ({ groups, fromS, toS }) => groups !== undefined && fromS <= atS && atS < toS + fadeS,
  );
  const inner = size * (1 - GAP);
  const seats = seatsOf(facts.nodes.length, inner);
  if (cut === undefined) return seats;
  // They part as a cut begins, and come together when it ends.
  const parted = Math.min((atS - cut.fromS) / fadeS, 1 - (atS - cut.toS) / fadeS, 1);
  return dividedSeats(seats, groupsOf(cut, facts.nodes), parted * GAP * size * 0.75);
}

function groupsOf({ groups = [] }: FaultFacts, nodes: readonly string[]): number[] {
  const byName = new Map(groups.flatMap((group, i) => group.map((name) => [name, i] as const)));
  return nodes.map((name) => byName.get(name) ?? -1);
}

function drawRobots(
  run: Run,
  { atS, robot: selected }: Moment,
  seats: Seats,
  sheet: Surface,
): void {
  const { robots, facts } = run;
  const { context, color } = sheet;
  const states = facts.nodes.map((_, robot) => robots.at(robot, atS));
  const shadeOf = ({ known }: Knowledge): number =>
    robots.total === 0 ? 0 : Math.round((known / robots.total) * SHADES);
  const circles = (wanted: (state: Knowledge) => boolean, radius = seats.radius): void => {
    context.beginPath();
    for (const [robot, state] of states.entries()) {
      if (!wanted(state)) continue;
      context.moveTo(seats.x[robot]! + radius, seats.y[robot]!);
      context.arc(seats.x[robot]!, seats.y[robot]!, radius, 0, 2 * Math.PI);
    }
  };
  // A halo: lines around robots say how they are.
  if (selected !== undefined) {
    context.fillStyle = color("ink");
    context.globalAlpha = 0.3;
    context.beginPath();
    context.arc(seats.x[selected]!, seats.y[selected]!, seats.radius * 1.17 + 8, 0, 2 * Math.PI);
    context.fill();
    context.globalAlpha = 1;
  }
  // Many small circles take a browser long: none that nobody sees.
  if (seats.radius >= NAMED_RADIUS) {
    context.fillStyle = color("paper");
    circles(() => true, seats.radius + 1);
    context.fill();
  }
  context.fillStyle = color("empty");
  circles((state) => isUp(state) && shadeOf(state) < SHADES);
  context.fill();
  context.fillStyle = color("know");
  for (let shade = 1; shade <= SHADES; shade++) {
    context.globalAlpha = shade / SHADES;
    circles((state) => isUp(state) && shadeOf(state) === shade);
    context.fill();
  }
  context.globalAlpha = 1;
  context.lineWidth = Math.min(2, seats.radius / 3);
  context.setLineDash(seats.radius < NAMED_RADIUS ? [] : [4, 4]);
  for (const [condition, name] of GONE) {
    context.strokeStyle = color(name);
    circles((state) => state.condition === condition, seats.radius - 1);
    context.stroke();
  }
  context.setLineDash([]);
  context.lineWidth = Math.min(2, seats.radius / 3);
  context.strokeStyle = color("know");
  circles(({ condition }) => condition === "done", seats.radius * 1.17 + 1);
  context.stroke();
  context.strokeStyle = color("ink");
  circles(({ condition }) => condition === "winner", seats.radius * 1.17 + 1);
  context.lineWidth = 3;
  context.stroke();
  if (seats.radius >= NAMED_RADIUS) drawNames(run, states, seats, sheet);
}

/** Robots that do not run, and the colours of their outlines. */
const GONE = [
  ["down", "bad"],
  ["absent", "soft"],
] as const;

function drawNames(
  { facts, robots }: Run,
  states: readonly Knowledge[],
  seats: Seats,
  { context, color }: Surface,
): void {
  context.font = `600 ${Math.round(seats.radius * 0.62)}px system-ui, sans-serif`;
  context.textAlign = "center";
  context.textBaseline = "middle";
  for (const [robot, state] of states.entries()) {
    const gone = GONE.find(([condition]) => condition === state.condition)?.[1];
    const isDark = state.known * 2 > robots.total;
    context.fillStyle = color(gone ?? (isDark ? "on-know" : "ink"));
    context.fillText(facts.nodes[robot]!, seats.x[robot]!, seats.y[robot]! + 1);
  }
  context.textAlign = "start";
}
