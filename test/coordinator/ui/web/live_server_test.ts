/**
 * Goal: whoever watches is told everything once, also after a lost connection, and nobody else is.
 */
import { request } from "node:http";
import { afterEach, describe, expect, it } from "vitest";

import { LiveFeed } from "../../../../coordinator/ui/web/live_feed.ts";
import { LiveRun } from "../../../../coordinator/run/watch/live_run.ts";
import { serveRun } from "../../../../coordinator/run/watch/live_page.ts";
import type { PageServer } from "../../../../coordinator/ui/web/http_server.ts";
import { monotonicNowMs } from "../../../../robots/platform/clock.ts";
import { UserError } from "../../../../robots/platform/user_error.ts";
import { eventually } from "../../../support/eventually.ts";

const servers: PageServer[] = [];
afterEach(async () => {
  await Promise.all(servers.splice(0).map((server) => server.close()));
});

function runOn(feed: LiveFeed, startedAtMs = monotonicNowMs()): LiveRun {
  return new LiveRun({ feed, title: "a run", names: ["r1"], startedAtMs, facts: noFacts });
}

async function serve(
  feed: LiveFeed,
  live = runOn(feed),
  host = "127.0.0.1",
  obey?: (order: unknown) => Promise<void>,
): Promise<string> {
  const server = await serveRun({ feed, live, shows: {}, port: 0, host, obey });
  servers.push(server);
  return server.url;
}

/** Reads server-sent events until there are so many. */
async function listen(url: string, count: number, lastId?: string): Promise<string[]> {
  const leave = new AbortController();
  const headers = lastId === undefined ? {} : { "Last-Event-ID": lastId };
  const { search } = new URL(url);
  const { body } = await fetch(new URL(`events${search}`, url), { headers, signal: leave.signal });
  let text = "";
  for await (const chunk of body!.pipeThrough(new TextDecoderStream())) {
    text += chunk;
    if (text.split("event: said").length > count) break;
  }
  leave.abort();
  return text.split("\n\n").filter((part) => part.includes("event: said"));
}

/** As if this name had led there. */
function statusFor(url: string, host: string): Promise<number | undefined> {
  return new Promise((resolve) => {
    request(url, { headers: { Host: host } }, (answer) => {
      answer.resume();
      resolve(answer.statusCode);
    }).end();
  });
}

function noFacts(): { endS: number; services: []; faults: [] } {
  return { endS: 0, services: [], faults: [] };
}

function dataOf(event: string): unknown {
  return JSON.parse(/^data: (.*)$/m.exec(event)![1]!);
}

describe("events", () => {
  it("come to those who are late, and go on for those who come back", async () => {
    const feed = new LiveFeed();
    const url = await serve(feed);
    for (const value of [1, 2, 3]) feed.say("said", value);
    const first = await listen(url, 3);
    expect(first.map(dataOf)).toEqual([1, 2, 3]);
    const [, id] = /^id: (.*)$/m.exec(first[1]!)!;
    feed.say("said", 4);
    expect((await listen(url, 2, id)).map(dataOf)).toEqual([3, 4]);
    expect((await listen(`${url}?last=${id}`, 2)).map(dataOf)).toEqual([3, 4]);
    // What another process has numbered says nothing.
    expect((await listen(url, 4, "abc-1")).map(dataOf)).toEqual([1, 2, 3, 4]);
    feed.forget();
    feed.say("said", 5);
    expect((await listen(url, 1, id)).map(dataOf)).toEqual([5]);
    await eventually(() => feed.listeners === 0);
  });
});

describe("the server", () => {
  it("has figures for Prometheus, each with its type", async () => {
    const feed = new LiveFeed();
    const startedAtMs = monotonicNowMs();
    const run = runOn(feed, startedAtMs);
    run.heard({ kind: "sent", robot: "r1", count: 7, atMs: startedAtMs });
    run.heard({ kind: "converged", robot: "r1", known: 3, total: 3, atMs: startedAtMs });
    const url = await serve(feed, run);
    const text = await (await fetch(new URL("metrics", url))).text();
    run.end("over");
    const lines = text.trimEnd().split("\n");
    expect(lines).toContain("hearsay_messages_sent_total 7");
    expect(lines).toContain("hearsay_robots_complete 1");
    expect(lines).toContain("hearsay_up 1");
    const samples = lines.filter((line) => !line.startsWith("#"));
    for (const sample of samples) expect(sample).toMatch(/^hearsay_[a-z_]+ [\d.]+$/);
    const names = new Set(samples.map((line) => /^\w+/.exec(line)![0]));
    for (const name of names)
      expect(text).toMatch(new RegExp(`^# TYPE ${name} (gauge|counter)$`, "m"));
  });

  it("refuses pages of other sites, and writes", async () => {
    const url = await serve(new LiveFeed());
    expect((await fetch(url)).status).toBe(200);
    expect((await fetch(url, { method: "POST" })).status).toBe(405);
    expect((await fetch(new URL("orders", url), { method: "POST" })).status).toBe(403);
    expect(await statusFor(url, "evil.example")).toBe(403);
  });

  it("takes orders where it may, and no forms of other sites", async () => {
    const orders: unknown[] = [];
    const obey = async (order: unknown): Promise<void> => {
      if (order === "nonsense") throw new UserError("cannot do this");
      orders.push(order);
    };
    const feed = new LiveFeed();
    const url = new URL("orders", await serve(feed, runOn(feed), "127.0.0.1", obey));
    const order = async (body: string, type = "application/json"): Promise<[number, string]> => {
      const answer = await fetch(url, { method: "POST", body, headers: { "Content-Type": type } });
      return [answer.status, await answer.text()];
    };
    expect(await order('{"kind":"cut"}')).toEqual([204, ""]);
    expect(await order('"nonsense"')).toEqual([400, "cannot do this"]);
    expect((await order("no JSON"))[0]).toBe(400);
    expect(await order('{"kind":"heal"}', "application/json; charset=utf-8")).toEqual([204, ""]);
    expect((await order('{"kind":"cut"}', "text/plain"))[0]).toBe(415);
    expect((await order(`"${"x".repeat(20_000)}"`))[0]).toBe(413);
    expect(orders).toEqual([{ kind: "cut" }, { kind: "heal" }]);
  });

  it("wants a token where others can reach it", async () => {
    const url = new URL(await serve(new LiveFeed(), undefined, "0.0.0.0"));
    url.hostname = "127.0.0.1";
    expect((await fetch(url)).status).toBe(200);
    expect(await statusFor(url.href, "vm.example")).toBe(200);
    expect(await statusFor(url.origin, "vm.example")).toBe(403);
    expect((await fetch(url.origin)).status).toBe(403);
    expect((await fetch(`${url.origin}/?token=${"0".repeat(32)}`)).status).toBe(403);
  });
});
