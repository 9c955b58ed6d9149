/**
 * What clients ask a node of `hearsay scores`, over HTTP.
 *
 * @module
 */
import { setImmediate } from "node:timers/promises";
import type { HttpBindings } from "@hono/node-server";
import { RESPONSE_ALREADY_SENT } from "@hono/node-server/utils/response";
import { type Context, Hono, type MiddlewareHandler } from "hono";
import { bodyLimit } from "hono/body-limit";
import { grouped } from "../../robots/engine/format.ts";
import type { MeshMap } from "../../robots/mesh/collections.ts";
import type { Json } from "../../robots/mesh/values.ts";
import type { Conflicts } from "./core/conflicts.ts";
import { playerText, readState, stateOf, statePieces } from "./core/plain_state.ts";
import type { Player } from "./core/player.ts";
import type { Scoreboard } from "./core/scoreboard.ts";
import { ADDRESS_HEADER } from "../../robots/transport/http/body.ts";
import type { ChangeFeed } from "./change_feed.ts";
import type { NodeState } from "./node_state.ts";
import {
  countOf,
  idInPath,
  idOf,
  METADATA_BYTES_MAX,
  numberIn,
  parameter,
  Refusal,
  scoreOf,
  wishOf,
} from "./requests.ts";
import type { Writers } from "./writers.ts";

export interface ApiParts {
  readonly board: Scoreboard;
  /** What is known of players besides their scores. */
  readonly metadata: MeshMap<Json>;
  readonly conflicts: Conflicts;
  readonly feed: ChangeFeed;
  readonly writers: Writers;
  /** Resolves when what was written outlives this node. Absent: answers do not wait for that. */
  readonly flush?: (() => Promise<void>) | undefined;
  readonly state: NodeState;
  readonly page: string;
  /** Where other members find this one. */
  readonly address: string;
}

export interface ApiOptions {
  /** Whether a GET may write, as the first servers of this kind had it. @default true */
  readonly getUpdates?: boolean;
  /** Players that can be added here. @default 1,000,000 */
  readonly playersMax?: number;
  /** Why no states are taken from programs that are no members. @default they are */
  readonly refusesStates?: string | undefined;
}

const JSON_TYPE = { "content-type": "application/json" };

/** Whole states of other nodes: some 250,000 players. */
const STATE_BYTES_MAX = 16 * 1024 * 1024;

/** Many programs write é as \u00e9, three times as long. What counts is what is kept. */
const METADATA_SENT_BYTES_MAX = 4 * METADATA_BYTES_MAX;

/** More are sent piece by piece. */
const WHOLE_STATE_PLAYERS = 1000;

/** Players that are taken in, or looked through, before others get their turn. */
const TURN_PLAYERS = 500;

/** Players in one page of the leaderboard. */
const PAGE_PLAYERS = 10;
const PAGE_PLAYERS_MAX = 1000;

export function scoresApi(parts: ApiParts, options: ApiOptions = {}): Hono {
  const { board, metadata, conflicts, feed, writers, flush } = parts;
  const { getUpdates = true, playersMax = 1_000_000, refusesStates } = options;
  const app = new Hono();

  const admit = (id: string): string => {
    if (board.size >= playersMax && board.get(id) === undefined)
      throw new Refusal(
        507,
        `there are ${grouped(playersMax)} players, and there must not be more`,
      );
    return id;
  };
  /** Answers once the write outlives this node. */
  const written = (c: Context, text: string): Response | Promise<Response> => {
    const answer = (): Response => c.body(text, 200, JSON_TYPE);
    return flush === undefined ? answer() : flush().then(answer);
  };
  const textOf = (player: Player, rank = board.rankOf(player) + 1): string =>
    playerText(player, rank, metadata.get(player.id));
  const known = (id: string): Player => {
    const player = board.get(id);
    if (player !== undefined) return player;
    throw new Refusal(404, "there is no such player");
  };

  const update = (c: Context): Response | Promise<Response> => {
    writers.check(c);
    const id = idOf(parameter(c, "playerId"), "playerId");
    const score = scoreOf(numberIn(parameter(c, "score")));
    board.write(admit(id), score);
    return written(c, stateOf(board.get(id)!));
  };
  app.post("/update", update);
  app.get("/update", (c) => {
    if (getUpdates && c.req.method === "GET") return update(c);
    throw new Refusal(405, "to update a score needs a POST here");
  });

  app.get("/state", (c) => {
    const pieces = statePieces(board.byId());
    const isSmall = board.size < WHOLE_STATE_PLAYERS;
    return c.body(isSmall ? [...pieces].join("") : streamOf(pieces), 200, JSON_TYPE);
  });

  app.post("/gossip", limitBody(STATE_BYTES_MAX), async (c) => {
    // So that members do not take each other for somebody who speaks only this.
    c.header(ADDRESS_HEADER, parts.address);
    if (refusesStates !== undefined) throw new Refusal(403, refusesStates);
    writers.check(c);
    const state = readState(await c.req.text());
    if (state === undefined)
      throw new Refusal(400, 'it must be {"PLAYER":{"score":WHOLE,"timestamp":NANOSECONDS},…}');
    const { players, leftOut } = state;
    for (const [i, [id, standing]] of players.entries()) {
      if (i % TURN_PLAYERS === TURN_PLAYERS - 1) await setImmediate();
      if (board.size < playersMax || board.get(id) !== undefined) board.learn(id, standing);
      else leftOut.push(id);
    }
    return written(c, leftOut.length === 0 ? "{}\n" : JSON.stringify({ leftOut }));
  });

  app.get("/players/:id", (c) => c.body(textOf(known(idInPath(c))), 200, JSON_TYPE));

  app.put("/players/:id", limitBody(METADATA_SENT_BYTES_MAX), async (c) => {
    writers.check(c);
    const id = idInPath(c);
    const wish = wishOf(await c.req.text());
    if (wish.score !== undefined && board.adds && parts.state.status === "joining")
      throw new Refusal(503, "this node does not know yet what was added up elsewhere");
    if (wish.score === undefined) known(id);
    else board.set(admit(id), wish.score);
    if (wish.metadata === null) metadata.delete(id);
    else if (wish.metadata !== undefined) metadata.set(id, wish.metadata);
    return written(c, textOf(known(id)));
  });

  app.delete("/players/:id", (c) => {
    writers.check(c);
    board.delete(known(idInPath(c)).id);
    return written(c, "{}\n");
  });

  app.get("/leaderboard", async (c) => {
    const limit = countOf(parameter(c, "limit"), "limit", PAGE_PLAYERS, PAGE_PLAYERS_MAX);
    const around = parameter(c, "around");
    const search = parameter(c, "search")?.toLowerCase() ?? "";
    // As many before as behind, and a full page at both ends.
    const middle = around === undefined ? 0 : board.rankOf(known(around)) - Math.trunc(limit / 2);
    const first = Math.max(0, Math.min(middle, board.size - limit));
    // Players may change places while others get their turn.
    const found = new Set<string>();
    let players = board.from(first);
    for (let looked = 1; found.size < limit; looked++) {
      const player = players.next().value as Player | undefined;
      if (player === undefined) break;
      if (player.id.toLowerCase().includes(search)) found.add(player.id);
      if (search === "" || looked % TURN_PLAYERS > 0) continue;
      await setImmediate();
      // Its rank may be another one now.
      players = board.from(board.rankOf(player));
    }
    const rows = [...found].flatMap((id) => board.get(id) ?? []).map((player) => textOf(player));
    return c.body(`{"total":${board.size},"players":[${rows.join(",")}]}`, 200, JSON_TYPE);
  });

  app.get("/conflicts", (c) => c.json({ conflicts: conflicts.list() }));
  app.get("/health", (c) => c.json(parts.state.health(), parts.state.status === "ok" ? 200 : 503));
  app.get("/metrics", (c) => c.text(parts.state.metrics()));

  app.get("/", (c) => c.html(parts.page));

  app.get("/events", (c) => {
    // Hono asks here for a HEAD, too.
    if (c.req.method !== "GET") return c.body(null, 200, { "content-type": "text/event-stream" });
    if (feed.isFull) throw new Refusal(503, "too many are reading events here");
    const { incoming, outgoing } = c.env as HttpBindings;
    const lastId = incoming.headers["last-event-id"];
    feed.serve(outgoing, typeof lastId === "string" ? lastId : undefined);
    return RESPONSE_ALREADY_SENT;
  });

  app.notFound((c) => {
    const allowed = methodsOf(app, c.req.path);
    if (allowed.length === 0) return refuse(c, new Refusal(404, "there is nothing here"));
    c.header("allow", allowed.join(", "));
    return refuse(c, new Refusal(405, `this takes ${allowed.join(", ")}`));
  });
  app.onError((error, c) => {
    if (error instanceof Refusal) return refuse(c, error);
    if (error instanceof RangeError) return refuse(c, new Refusal(400, error.message));
    throw error;
  });
  return app;
}

function refuse(c: Context, { status, message }: Refusal): Response {
  if (status === 401) c.header("www-authenticate", "Bearer");
  return c.json({ error: message }, status);
}

/** What can be done at a path. */
function methodsOf({ routes }: Hono, path: string): readonly string[] {
  const here = routes.filter((route) =>
    new RegExp(`^${route.path.replace(":id", "[^/]+")}$`).test(path),
  );
  return [...new Set(here.map(({ method }) => method))];
}

function limitBody(maxSize: number): MiddlewareHandler {
  return bodyLimit({
    maxSize,
    onError: () => {
      throw new Refusal(413, `the body must have at most ${grouped(maxSize)} bytes`);
    },
  });
}

function streamOf(pieces: Iterable<string>): ReadableStream {
  return ReadableStream.from(pieces).pipeThrough(new TextEncoderStream());
}
