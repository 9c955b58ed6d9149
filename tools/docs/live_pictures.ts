/**
 * Takes the pictures of runs and chats that go on, and of what a page says when there is nothing to see.
 *
 * @module
 */
import { spawn } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { ChatNode } from "../../apps/chat/chat_node.ts";
import { serveChat } from "../../apps/chat/chat_page.ts";
import { overUdp } from "../../apps/chat/transports.ts";
import { LiveFeed } from "../../coordinator/ui/web/live_feed.ts";
import { LiveRun } from "../../coordinator/run/watch/live_run.ts";
import { serveRun } from "../../coordinator/run/watch/live_page.ts";
import { Moderator } from "../../apps/chat/core/moderation/moderator.ts";
import { monotonicNowMs } from "../../robots/platform/clock.ts";
import { sleep } from "../../robots/platform/deadline.ts";
import { eventually } from "../../test/support/eventually.ts";
import { freePorts } from "../../test/support/free_ports.ts";
import type { Chromium, Page } from "../chromium.ts";

const HEARSAY = join(import.meta.dirname, "../../bin/hearsay.mjs");

/** Robots need so long to lose messages, learn of a cut and die. */
const SETTLED_MS = 1500;

/** Between two things that people say. */
const READABLE_MS = 700;

/** Cuts a real run and kills a robot of it, by the buttons of its page. */
export async function pictureRun(
  browser: Chromium,
  directory: string,
  path: string,
): Promise<void> {
  const flags =
    "run --run demo --seed 4 --loss 0.1 --delay-ms 40 --quiet-ms 60000 --json --control";
  const env = { ...process.env, HEARSAY_REDIS_PRIVATE: "1" };
  const run = spawn(process.execPath, [HEARSAY, ...flags.split(" "), "--dir", directory], { env });
  let said = "";
  run.stderr.on("data", (data: Buffer) => (said += data.toString()));
  try {
    await eventually(() => said.includes("live at "));
    const page = await browser.newPage({ viewport: { width: 1200, height: 850 } });
    await page.goto(/live at (\S+)/.exec(said)![1]!);
    await says(page, "#rings", "10 of 10 know");
    await page.click("#cut");
    await says(page, "#cut", "Heal the cut");
    await page.click("#kill");
    await says(page, "#rings", "9 of 10 know");
    await sleep(SETTLED_MS);
    await page.screenshot({ path });
    await page.close();
  } finally {
    run.kill("SIGINT");
    await new Promise((ended) => run.once("close", ended));
    rmSync(join(directory, "demo"), { recursive: true, force: true });
  }
}

/** A mesh of which nothing is heard, then no more, and whose page loses its server. */
export async function pictureSilence(browser: Chromium, directory: string): Promise<void> {
  const feed = new LiveFeed();
  const startedAtMs = monotonicNowMs();
  const facts = { endS: 0, services: [], faults: [] };
  const live = new LiveRun({
    feed,
    title: "The mesh of localhost:5001",
    names: [],
    startedAtMs,
    facts: () => facts,
  });
  const server = await serveRun({ live, feed, shows: {}, port: 0, host: "127.0.0.1" });
  const page = await browser.newPage({
    viewport: { width: 390, height: 470 },
    deviceScaleFactor: 2,
  });
  const take = async (name: string, status: string): Promise<void> => {
    await says(page, "#status", status);
    await page.screenshot({ path: join(directory, `watch-${name}.png`) });
  };
  await page.goto(server.url);
  await take("empty", "Waiting");
  for (const robot of ["a", "b", "c", "d", "e"]) {
    live.heard({ kind: "started", robot, atMs: monotonicNowMs() });
  }
  await take("stale", "Nobody reports");
  await server.close();
  await take("disconnected", "Disconnected");
  live.end("over");
  await page.close();
}

function moderate(): Moderator {
  return new Moderator();
}

async function says(page: Page, selector: string, text: string): Promise<void> {
  await eventually(async () => (await page.textContent(selector))!.startsWith(text));
}

/** Three people chat, and one of them is cut off. */
export async function pictureChat(browser: Chromium, path: string): Promise<void> {
  const places = (await freePorts(4)).map((port) => ({ host: "127.0.0.1", port }));
  const nodes: ChatNode[] = [];
  for (const place of places) {
    const others = places.filter((each) => each !== place);
    const open = overUdp(
      place,
      others.map(({ host, port }) => `${host}:${port}`),
    );
    const quiet = { moderator: moderate, note: console.error, changed: () => {} };
    nodes.push(await ChatNode.open({ ...quiet, open }));
  }
  const [alice, bob, carol, observer] = nodes as [ChatNode, ChatNode, ChatNode, ChatNode];
  const server = await serveChat(observer, 0, "127.0.0.1");
  const page = await browser.newPage({ viewport: { width: 900, height: 490 } });
  const say = async (node: ChatNode, text: string): Promise<void> => {
    await node.perform({ kind: "say", text });
    await eventually(async () => (await page.textContent("#timelines"))!.includes(text));
    await sleep(READABLE_MS);
  };
  try {
    await page.goto(server.url);
    await alice.perform({ kind: "join", name: "alice" });
    await bob.perform({ kind: "join", name: "bob" });
    await carol.perform({ kind: "join", name: "carol" });
    await say(alice, "Does anybody hear me?");
    await say(bob, "I do, most of the time");
    await say(carol, "Me too. Now cut me off");
    await eventually(async () => !(await page.textContent("#timelines"))!.includes("lacks"));
    carol.setFaults({ rules: [{ kind: "loss", rate: 1 }] });
    await say(alice, "Carol, are you still there?");
    await say(bob, "She cannot hear you");
    await say(alice, "She will read all this later");
    await eventually(async () => (await page.textContent("#timelines thead"))!.endsWith("lacks 3"));
    await page.screenshot({ path });
  } finally {
    await page.close();
    await server.close();
    await Promise.all(nodes.map((node) => node.close()));
  }
}
