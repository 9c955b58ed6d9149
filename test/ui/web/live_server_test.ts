/** Tests the live server's event replay, metrics, commands and access control. */
import { request } from "node:http";
import { afterEach, describe, expect, it } from "vitest";

import { LiveFeed } from "../../../ui/web/live_feed.ts";
import { LiveRun } from "../../../coordinator/page/live_run.ts";
import { serveRun } from "../../../coordinator/page/live_page.ts";
import type { PageServer } from "../../../ui/web/http_server.ts";
import { monotonicNowMs } from "../../../lib/platform/clock.ts";
import { UserError } from "../../../lib/platform/user_error.ts";
import { eventually } from "../../support/eventually.ts";

const servers: PageServer[] = [];
afterEach(async () => {
  await Promise.all(servers.splice(0).map((server) => server.close()));
});

function runOn(feed: LiveFeed, startedAtMs = monotonicNowMs()): LiveRun {
  return new LiveRun({
    feed,
    title: "a run",
    names: ["r1", "r2"],
    startedAtMs,
    metadata: emptyMetadata,
  });
}

async function serve(
  feed: LiveFeed,
  live = runOn(feed),
  host = "127.0.0.1",
  execute?: (command: unknown) => Promise<void>,
): Promise<string> {
  const server = await serveRun({ feed, live, port: 0, host, execute });
  servers.push(server);
  return server.url;
}

/** Reads server-sent events until `count` test events have arrived. */
async function listen(url: string, count: number, lastId?: string): Promise<string[]> {
  const controller = new AbortController();
  const headers = lastId === undefined ? {} : { "Last-Event-ID": lastId };
  const { search } = new URL(url);
  const { body } = await fetch(new URL(`events${search}`, url), {
    headers,
    signal: controller.signal,
  });
  let text = "";
  for await (const chunk of body!.pipeThrough(new TextDecoderStream())) {
    text += chunk;
    if (text.split("event: sample").length > count) break;
  }
  controller.abort();
  return text.split("\n\n").filter((part) => part.includes("event: sample"));
}

/** Returns the status code of a request with the given Host header. */
function statusFor(url: string, host: string): Promise<number | undefined> {
  return new Promise((resolve) => {
    request(url, { headers: { Host: host } }, (response) => {
      response.resume();
      resolve(response.statusCode);
    }).end();
  });
}

function emptyMetadata(): { endS: number; services: []; faults: [] } {
  return { endS: 0, services: [], faults: [] };
}

function dataOf(event: string): unknown {
  return JSON.parse(/^data: (.*)$/m.exec(event)![1]!);
}

describe("LiveFeed", () => {
  it("replays history to new clients and resumes after the last event ID", async () => {
    const feed = new LiveFeed();
    const url = await serve(feed);
    for (const value of [1, 2, 3]) feed.publish("sample", value);
    const first = await listen(url, 3);
    expect(first.map(dataOf)).toEqual([1, 2, 3]);
    const [, id] = /^id: (.*)$/m.exec(first[1]!)!;
    feed.publish("sample", 4);
    expect((await listen(url, 2, id)).map(dataOf)).toEqual([3, 4]);
    expect((await listen(`${url}?last=${id}`, 2)).map(dataOf)).toEqual([3, 4]);
    // An event ID from another server process triggers a full replay.
    expect((await listen(url, 4, "abc:1")).map(dataOf)).toEqual([1, 2, 3, 4]);
    feed.clearHistory();
    feed.publish("sample", 5);
    expect((await listen(url, 1, id)).map(dataOf)).toEqual([5]);
    await eventually(() => feed.listeners === 0);
  });
});

describe("live server", () => {
  it("serves Prometheus metrics, each with its own TYPE line", async () => {
    const feed = new LiveFeed();
    const startedAtMs = monotonicNowMs();
    const run = runOn(feed, startedAtMs);
    run.onEvent({ kind: "sent", robot: "r1", count: 7, atMs: startedAtMs });
    run.onEvent({ kind: "converged", robot: "r1", known: 3, total: 3, atMs: startedAtMs });
    const url = await serve(feed, run);
    const text = await (await fetch(new URL("metrics", url))).text();
    run.end("over");
    const lines = text.trimEnd().split("\n");
    expect(lines).toContain("hearsay_messages_sent_total 7");
    expect(lines).toContain("hearsay_robots_complete 1");
    expect(lines, "r2 has not started").toContain("hearsay_known_ratio 0.5");
    expect(lines).toContain("hearsay_up 1");
    const samples = lines.filter((line) => !line.startsWith("#"));
    for (const sample of samples) expect(sample).toMatch(/^hearsay_[a-z_]+ [\d.]+$/);
    const names = new Set(samples.map((line) => /^\w+/.exec(line)![0]));
    for (const name of names)
      expect(text).toMatch(new RegExp(`^# TYPE ${name} (gauge|counter)$`, "m"));
  });

  it("rejects POST requests and unknown Host headers by default", async () => {
    const url = await serve(new LiveFeed());
    expect((await fetch(url)).status).toBe(200);
    expect((await fetch(url, { method: "POST" })).status).toBe(405);
    expect((await fetch(new URL("commands", url), { method: "POST" })).status).toBe(403);
    expect(await statusFor(url, "evil.example")).toBe(403);
  });

  it("with controls enabled, accepts JSON commands but rejects cross-site form submissions", async () => {
    const commands: unknown[] = [];
    const execute = async (command: unknown): Promise<void> => {
      if (command === "nonsense") throw new UserError("invalid command");
      commands.push(command);
    };
    const feed = new LiveFeed();
    const url = new URL("commands", await serve(feed, runOn(feed), "127.0.0.1", execute));
    const post = async (body: BodyInit, type = "application/json"): Promise<[number, string]> => {
      const response = await fetch(url, {
        method: "POST",
        body,
        headers: { "Content-Type": type },
      });
      return [response.status, await response.text()];
    };
    expect(await post('{"kind":"cut"}')).toEqual([204, ""]);
    expect(await post('"nonsense"')).toEqual([400, "invalid command"]);
    expect((await post("no JSON"))[0]).toBe(400);
    const latin1 = Buffer.from('{"kind":"cut","node":"mäki"}', "latin1");
    expect(await post(latin1)).toEqual([400, "The body must be UTF-8.\n"]);
    expect(await post('{"kind":"heal"}', "application/json; charset=utf-8")).toEqual([204, ""]);
    expect((await post('{"kind":"cut"}', "text/plain"))[0]).toBe(415);
    expect((await post(`"${"x".repeat(20_000)}"`))[0]).toBe(413);
    expect(commands).toEqual([{ kind: "cut" }, { kind: "heal" }]);
  });

  it("rejects a JSON command from another origin, which may still link to the page", async () => {
    const feed = new LiveFeed();
    const page = new URL(await serve(feed, runOn(feed), "127.0.0.1", async () => {}));
    const post = async (from: Record<string, string>): Promise<number> => {
      const headers = { "content-type": "application/json", ...from };
      return (await fetch(new URL("commands", page), { method: "POST", body: "{}", headers }))
        .status;
    };
    for (const origin of ["http://evil.example", "http://127.0.0.1:1", "null"])
      expect(await post({ origin })).toBe(403);
    expect(await post({ "sec-fetch-site": "same-site" })).toBe(403);
    expect(await post({ origin: page.origin })).toBe(204);
    expect(await post({ origin: "https://proxy.example", "sec-fetch-site": "same-origin" })).toBe(
      204,
    );
    expect((await fetch(page, { headers: { "sec-fetch-site": "cross-site" } })).status).toBe(200);
  });

  it("requires a token when bound to a non-loopback address", async () => {
    const url = new URL(await serve(new LiveFeed(), undefined, "0.0.0.0"));
    url.hostname = "127.0.0.1";
    expect((await fetch(url)).status).toBe(200);
    expect(await statusFor(url.href, "vm.example")).toBe(200);
    expect(await statusFor(url.origin, "vm.example")).toBe(403);
    expect((await fetch(url.origin)).status).toBe(403);
    expect((await fetch(`${url.origin}/?token=${"0".repeat(32)}`)).status).toBe(403);
  });
});
