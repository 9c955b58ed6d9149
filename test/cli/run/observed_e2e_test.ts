/** Tests that every display of an observed run shows its numbers, and none speaks of a secret. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";

import { openRunPage } from "../../../coordinator/page/run_page.ts";
import { RunTally } from "../../../coordinator/progress/run_tally.ts";
import type { RunResult } from "../../../results/run_result.ts";
import { simCommandOf } from "../../../results/sim_command.ts";
import { frame } from "../../../coordinator/terminal/frame.ts";
import { PlainView } from "../../../coordinator/terminal/plain_view.ts";
import { TerminalView } from "../../../coordinator/terminal/terminal_view.ts";
import type { HearsayEvent } from "../../../lib/events.ts";
import { curveCells, formatObserved } from "../../../lib/gossip/observation.ts";
import { observedEvent } from "../../../lib/gossip/observed_event.ts";
import { chooseProtocol } from "../../../robots/protocols/choice.ts";
import { appendEvents } from "../../../robots/redis/event_stream.ts";
import type { RunName } from "../../../robots/redis/keys.ts";
import { removeRunKeys } from "../../../robots/redis/run_keyspace.ts";
import { openWatched, startChromium } from "../../../tools/chromium.ts";
import { UNICODE } from "../../../ui/terminal/glyphs.ts";
import { renderLine } from "../../../ui/terminal/line.ts";
import { merged, viewOf } from "../../coordinator/terminal/views.ts";
import {
  expectAccessible,
  expectFitsWithWideFont,
  expectOnFirstScreen,
} from "../../support/accessibility.ts";
import { eventually } from "../../support/eventually.ts";
import { hearsay, onSharedRedis, tempDirectory } from "../../support/hearsay.ts";
import { freshRun, redisUrl } from "../../support/redis.ts";
import { RUN_CONFIG } from "../../support/run_config.ts";
import { command, makeRun, output } from "../fixture.ts";
import { hearsayInProcess } from "../in_process.ts";
import { formatCsv } from "../../../lib/tables/table.ts";

const SECRET_TERMS =
  /secret|winner|\bw[io]ns?\b|\bwords?\b|shares|coverage|converge|\bknow|payload|quie[ts]|\d complete/i;

const protocol = chooseProtocol("push-sum", {});

let browser: Awaited<ReturnType<typeof startChromium>>;
beforeAll(async () => void (browser = await startChromium()));
afterAll(() => browser.close());

/** Returns events for the rounds up to 3. A report is missing in round 1. */
function eventsOf(name: string, firstRound = 0): HearsayEvent[] {
  const rounds = [0, 1, 2, 3].slice(firstRound).map((round) => {
    const values = { [name]: Number(`-1e-${3 * round}`) };
    const row = {
      round,
      timeMs: 50 * round,
      robotsUp: 2,
      missingReports: Number(round === 1),
      values,
    };
    return observedEvent({ row, names: [name], notes: ["try <b>--crash</b>"] }, Date.now());
  });
  return [merged("r1", 8, 8), merged("r2", 0, 8), ...rounds];
}

async function observedRun(events: HearsayEvent[], run: RunName = freshRun()) {
  const { store } = await makeRun({ run, config: { protocol } });
  await appendEvents(store.redis, store.keys, events, store);
  return store;
}

async function open(url: string) {
  const { page, errors } = await openWatched(browser);
  onTestFinished(async () => {
    const found = [...errors];
    await page.close();
    expect(found).toEqual([]);
  });
  await page.goto(url);
  return page;
}

async function openReport(path: string) {
  const page = await open(pathToFileURL(path).href);
  await page.waitForSelector("#status:not(:empty)", { state: "detached" });
  expect(await page.innerText("body")).not.toMatch(SECRET_TERMS);
  await expectOnFirstScreen(page, ".curves figure");
  return page;
}

async function expectSimulates(line: string): Promise<void> {
  const args = line.slice(line.indexOf(" sim ") + 1).split(" ");
  expect(await hearsayInProcess(args)).toMatchObject({ code: 0 });
}

test("the live terminal and the plain lines show the numbers and the marked rounds", () => {
  const base = viewOf({ known: [0, 0] });
  const config = { ...base.config, protocol };
  const view = { ...base, config, tally: new RunTally(base.slots, config) };
  for (const event of eventsOf("drift")) view.tally.apply(event);
  const screen = frame(view, { columns: 79, lines: 23, nowMs: 0, trail: [], glyphs: UNICODE })
    .map((line) => renderLine(line, false))
    .join("\n");
  expect(screen).toMatch(
    /drift +-1e-9 +▁▃▆█ +-1 to -1e-9, log\n missing reports +0 +! +1 round marked$/,
  );
  expect(screen).toContain("note: try");
  const out = new PassThrough();
  new PlainView(out).update(view, []);
  const plain = String(out.read());
  expect(plain).toContain(
    "round 3 of 1,000, 2 robots up: drift -1e-9; reports were missing in 1 round",
  );
  expect(screen + plain).not.toMatch(SECRET_TERMS);

  const terminal = Object.assign(out.setEncoding("utf8"), { isTTY: true, columns: 80, rows: 24 });
  const live = new TerminalView(terminal, { glyphs: UNICODE, color: false });
  live.update(view);
  expect(String(out.read())).toContain("drift");
  // A new width makes the view paint every line again.
  terminal.columns = 90;
  live.close();
  expect(String(out.read()), "the summary has the table").not.toContain("drift");
});

test("status and inspect show the rounds that Redis still has", async () => {
  const appearances = [{ state: "old" }, { number: 0, links: [2, 3] }];
  const { run } = await observedRun([
    { kind: "shown", robot: "r1", appearances },
    ...eventsOf("drift", 1),
  ]);
  const { stdout, stderr } = await command("status", run);
  expect(stdout).toMatch(/note +try.*\n\n.*from round 1 .*\ndrift +-1e-9 .*\nmissing reports /);
  expect(JSON.parse(await output("status", run, "--json"))).toMatchObject({
    observation: { names: ["drift"], curve: [{ round: 1, missingReports: 1 }, {}, {}] },
  });
  const events = await output("inspect", run);
  expect(events).toContain("round 1: drift -0.001 (1 report missing)");
  expect(events).toMatch(/r1 +shown .* 0; links to r2, r3\n/);
  expect(stdout + stderr + events).not.toMatch(SECRET_TERMS);
});

test("a page that is opened late shows the curve, and starts over with each attempt", async () => {
  const first = await observedRun(eventsOf("drift"));
  const { run } = first;
  const server = await openRunPage({
    run,
    redisUrl: redisUrl(),
    host: "127.0.0.1",
    port: 0,
    control: true,
  });
  onTestFinished(() => server.close());
  const page = await open(server.url);
  await page.waitForSelector(".curves :text('-1e-9')");
  await page.reload();
  await page.waitForSelector("#redis");
  expect(await page.innerText("#observation")).toMatch(
    /missing in 1 shaded round.*drift -1e-9 log scale.*try <b>/s,
  );
  expect(await page.getAttribute(".marked", "d")).toMatch(/^M[^M]+z$/);
  const metrics = await (await fetch(new URL("metrics", server.url))).text();
  expect(metrics).toContain('hearsay_observed{name="drift"} -1e-9\n');
  expect(metrics + (await page.innerText("body"))).not.toMatch(SECRET_TERMS);
  await expectAccessible(page);
  await expectFitsWithWideFont(page);

  await removeRunKeys(first);
  const second = await observedRun(eventsOf("bias"), run);
  await eventually(async () => (await page.innerText("#observation")).includes("bias"));
  expect(await page.innerText("#observation")).not.toContain("drift");

  await removeRunKeys(second);
  await makeRun({ run });
  await page.waitForSelector("#secret");
});

test.for([
  { spreadsWords: true, stream: undefined },
  { spreadsWords: undefined, stream: { everyMs: 100, warmUpMs: 0, coolDownMs: 5000 } },
] as const)(
  "the page of an observed run with words has the curve and one player: %o",
  async (row) => {
    const { spreadsWords, stream } = row;
    const config = {
      protocol: { ...protocol, ...(spreadsWords && { spreadsWords }) },
      ...(stream && { stream }),
    };
    const { store } = await makeRun({ config });
    await appendEvents(store.redis, store.keys, eventsOf("drift"), store);
    const server = await openRunPage({
      run: store.run,
      redisUrl: redisUrl(),
      host: "127.0.0.1",
      port: 0,
      control: true,
    });
    onTestFinished(() => server.close());
    const page = await open(server.url);
    await page.waitForSelector(".curves :text('-1e-9')");
    expect(await page.locator(".player").count()).toBe(1);
    expect(await page.textContent(".legend")).toMatch(/^words known(?!.*winner)/);
    await expectAccessible(page);
  },
);

test("a real run prints, saves and exports its curve, and its report has a working command", async () => {
  const run = freshRun();
  const dir = tempDirectory();
  const flags = "--protocol cyclon:rounds=5 --robots 3 --topology ring --keep-results".split(" ");
  const { code, stdout, stderr } = await hearsay(["run", ...onSharedRedis(run, dir), ...flags]);
  expect({ code, stdout }).toEqual({
    code: 0,
    stdout: expect.stringMatching(
      /The overlay .* 3 robots.*\n +observed +round 5 .*\n +clustering /,
    ),
  });
  expect(stdout + stderr).not.toMatch(SECRET_TERMS);
  const read = (name: string): string => readFileSync(join(dir, run, name), "utf8");
  const { result } = JSON.parse(read("run.json")) as { result: RunResult };
  expect(read("curve.csv")).toBe(formatCsv(curveCells(result.observation!)));
  expect(await output("export", run)).toContain(read("curve.csv"));
  // Late messages make exchanges overlap, which can split so small an overlay.
  expect(await output("status", run)).toContain(`\nanswer      ${result.observation!.answer}\n`);

  const page = await openReport(join(dir, run, "report.html"));
  expect(await page.locator(".curves figure").count()).toBe(result.observation!.names.length);
  await expectOnFirstScreen(page, "#last-values", "#axis-title");
  for (const name of result.observation!.names) {
    const value = formatObserved(result.observation!.curve.at(-1)!.values[name]);
    expect(await page.innerText("#last-values")).toContain(`${name} = ${value}`);
  }
  expect(await page.innerText("#setup")).toContain("ring at the start, after which");
  await expectAccessible(page);
  await expectSimulates(await page.innerText("#sim-command"));
});

test("a real run starts its summary with the observer's violation", async () => {
  const cwd = tempDirectory();
  writeFileSync(
    join(cwd, "p.mjs"),
    `export default { parameters: { rounds: 2 }, start: () => ({ report: () => 1 }),
      observe: () => () => ({ violation: "two leaders" }) };`,
  );
  const args = ["run", ...onSharedRedis(freshRun(), cwd), "--protocol", "p.mjs", "--robots", "1"];
  expect((await hearsay(args, { cwd })).stdout).toContain("The run failed: two leaders\n");
});

test("suggests a simulation of a run that lasts for hours", async () => {
  const config = { ...RUN_CONFIG, protocol, gossipMs: 10_000 };
  await expectSimulates(simCommandOf(config, { rules: [] }).command);
});

test.each([
  ["a small run", "", 3, "Observed for 2 rounds", 1],
  ["a large run", "", 2001, "Observed for 2 rounds", 0],
  ["a run with large messages", ":bytes=60000:rounds=30", 30, "Observed for 30 rounds", 0],
  ["a violation", ":fails=true", 3, "The run failed: two leaders", 1],
])(
  "the report of a simulation draws the curve of %s",
  async (_, parameters, robots, verdict, players) => {
    const cwd = tempDirectory();
    writeFileSync(
      join(cwd, "count.mjs"),
      `export default {
      parameters: { rounds: 2, bytes: 1, fails: false },
      start: (robot, { bytes }) => ({
        onTick: () => robot.send(robot.randomNeighbors(1)[0], "ping", { data: "x".repeat(bytes) }),
        onMessage() {},
        report: () => 1,
      }),
      observe: (_, { fails }) => (reports) => ({ up: reports.size, violation: fails && "two leaders" }),
    };`,
    );
    const args = `sim --protocol ./count.mjs${parameters} --robots ${robots} --report a.html`;
    expect(await hearsayInProcess(args.split(" "), { cwd })).not.toMatchObject({ code: 2 });
    const page = await openReport(join(cwd, "a.html"));
    expect(await page.innerText("h1")).toBe(verdict);
    expect(await page.title()).toMatch(new RegExp(`^${verdict} · seed 1, .*, no faults`));
    expect(await page.innerText(".curves figcaption")).toBe(`up ${robots.toLocaleString("en-US")}`);
    expect(await page.locator(".player").count()).toBe(players);
  },
);

test.each([["--show-secret"], ["--out", "copy.txt"]])("run refuses %s", async (...flags) => {
  expect(await command("run", "--protocol", "push-sum", "--control", ...flags)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining(`cannot use ${flags[0]} with the protocol push-sum`),
  });
});

test("faults refuses a rule that needs a winner", async () => {
  const { run } = await observedRun(eventsOf("drift"));
  const plan = JSON.stringify({ rules: [{ kind: "crash-at-claim", times: 1 }] });
  expect(await command("faults", run, "set", plan)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("cannot use the fault crash-at-claim"),
  });
});

test("the live page ends with the observer's answer", async () => {
  const { store } = await makeRun({ config: { protocol } });
  const row = { round: 0, timeMs: 0, robotsUp: 2, missingReports: 0, values: {} };
  const event = observedEvent({ row, names: [], notes: [], answer: "r7 leads" }, 0);
  await appendEvents(store.redis, store.keys, [event], store);
  const address = { host: "127.0.0.1", port: 0 };
  const server = await openRunPage({
    run: store.run,
    redisUrl: redisUrl(),
    control: false,
    ...address,
  });
  onTestFinished(() => server.close());
  const page = await open(server.url);
  await store.end({ cause: "measured", reason: "observed for 0 rounds" });
  expect(await page.innerText("#status:has-text('r7')")).toMatch(/^r7 leads/);
});
