/** Tests how a real run ends if gossip dies out or its protocol is faulty. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import { eventually } from "../../support/eventually.ts";
import { byTier, LONG } from "../../support/runs.ts";
import { finish, ONE_WORD, protocolWith, setUp } from "./fixture.ts";

const GROUP = "--robots 4 --robots-per-process 4";
const SILENT = 'console.log("hello from", robot.id); return { onMessage() {} };';

test("gossip that dies out without a complete robot fails with its coverage", async () => {
  const { run, store, cwd, name } = await setUp({ "p.js": protocolWith(SILENT) });
  const result = await finish(run(`--protocol p.js ${GROUP} --words 4 --copies 1`), 1);
  expect(result.diedOut).toEqual({ robotsComplete: 0, knownFraction: 0.25 });
  expect(result.stderr).toContain("the run failed: gossip died out: 0 of 4 robots");
  expect(await store.runFields()).toMatchObject({ state: "failed", cause: "died-out" });
  expect(existsSync(join(cwd, "runs", name, "report.html"))).toBe(true);
  expect(readFileSync(join(cwd, "runs", name, "log.jsonl"), "utf8")).toContain("hello from 3");
});

for (const [rows, tier] of byTier([false], [true]))
  test.each(rows)(
    "a complete robot wins after a die-out (convergence promised: %s)",
    tier,
    async (promises) => {
      const { run } = await setUp({ "p.js": protocolWith(SILENT, promises) });
      const result = await finish(
        run(`--protocol p.js ${GROUP} ${ONE_WORD} --quiet-period 0`),
        Number(promises),
      );
      expect(result.diedOut).toEqual({ robotsComplete: 1, knownFraction: 0.25 });
      expect(result.stderr).not.toContain("partial");
      expect(readFileSync(result.copy!, "utf8")).toContain("word0");
      expect(result.stderr.includes("p.js broke its promise to converge")).toBe(promises);
    },
  );

test("a win during a rumor says that the totals may be partial", LONG, async () => {
  const { run } = await setUp();
  const { stderr } = await finish(run(`--protocol rumor:k=10000 ${GROUP}`));
  expect(stderr).toContain("the totals may be partial");
});

/** The timeout includes the startup, and leaves a busy machine the time to notice a stall. */
const TIMEOUT = "--timeout 45s";

test("a timeout says that --wait-for-all was waiting for a rumor to stop", LONG, async () => {
  const { run } = await setUp();
  const result = await finish(run(`--protocol rumor:k=10000 ${GROUP} ${ONE_WORD} ${TIMEOUT}`), 1);
  expect(result.hasStopped).toBe(false);
  expect(result.stderr).toMatch(/the run failed: .*waiting for the protocol rumor to stop/);
});

test.each(["delay", "slow", "late-start"])(
  "a %s fault is not taken for a die-out",
  LONG,
  async (kind) => {
    const { run } = await setUp();
    const faults = JSON.stringify({
      rules: [{ kind, delayMs: 2000, ...(kind === "delay" && { rate: 1 }) }],
    });
    const result = await finish(
      run(`--protocol flood --robots 2 --copies 1 --quiet-period 0 --faults ${faults}`),
    );
    expect(result.diedOut).toBeNull();
  },
);

test("a frozen process with a message in its inbox is not taken for a die-out", LONG, async () => {
  const { run, store } = await setUp({
    "p.js": protocolWith(`let ticks = robot.id === 1 ? 20 : 0;
      const onTick = () => { if (ticks > 0 && --ticks === 0) robot.send(2, "late", { words: robot.known }); };
      return { onTick, isIdle: () => ticks === 0 };`),
  });
  const running = run("--protocol p.js --robots 2 --copies 1 --wait-for-all");
  await eventually(async () => (await store.redis.hexists(store.keys.idle, "r2")) === 1);
  const [, { pid }] = [...(await store.roster.all())].find(([robot]) => robot === "r2")!;
  process.kill(pid, "SIGSTOP");
  // The first wave completes with an answer from r2 that is no longer true.
  await eventually(async () => (await store.idle.current()) > 0).finally(() =>
    process.kill(pid, "SIGCONT"),
  );
  expect(await finish(running)).toMatchObject({
    ending: { kind: "won", winner: "r2" },
    diedOut: { robotsComplete: 1 },
  });
});

test("gossip that dies out after the winner has crashed ends the run", LONG, async () => {
  const { run } = await setUp();
  const faults = JSON.stringify({ rules: [{ kind: "crash-at-claim", times: 1 }] });
  const result = await finish(run(`--protocol flood --robots 2 --copies 1 --faults ${faults}`), 1);
  expect(result.stderr).toContain("the winner lost the secret in a crash");
});

test("a timeout names the protocol whose messages keep circulating", LONG, async () => {
  const { run } = await setUp({
    "p.js": protocolWith(`for (const peer of robot.neighbors) robot.send(peer, "ping");
      return { onMessage: ({ from }) => robot.send(from, "ping") };`),
  });
  const { stderr } = await finish(run(`--protocol p.js ${GROUP} --copies 1 ${TIMEOUT}`), 1);
  expect(stderr).toMatch(/the run failed: .*although the protocol p\.js keeps sending messages/);
});

const ECHO = `const echo = () => { for (const peer of robot.neighbors) robot.send(peer, "echo"); }; echo();
  return { onMessage: echo };`;
const BULK = `const onTick = () => { for (let i = 0; i < 1000; i++) robot.send(1, "bulk", { data: "x".repeat(1000) }); };
  const onMessage = () => { for (let i = 0; i < 2e4; i++) robot.random(); };
  return robot.id === 1 ? { onMessage } : { onTick, isIdle: () => false };`;

for (const [rows, tier] of byTier<[name: string, body: string, options: string, error: RegExp]>(
  [
    [
      "an exception",
      "return { onMessage() {}, ...(robot.id === 3 && robot.oops()) };",
      GROUP,
      /the protocol p\.js failed on r3: robot\.oops is not a function \(p\.js:2\)$/,
    ],
    ["a storm in a group", ECHO, GROUP, /message storm: it sent over .* \(p\.js:2\)$/],
  ],
  [
    ["a storm among processes", ECHO, "--robots 3", /message storm: .* \(p\.js:2\)$/],
    [
      "a storm in a large group",
      ECHO,
      "--robots 2000 --robots-per-process 1000 --words 2",
      /message storm: 1,000,000 messages are waiting/,
    ],
    [
      "an exception after the winner's claim",
      "let ticks = 0; return { onTick: () => robot.id === 1 && ++ticks > 30 && robot.oops(), isIdle: () => false };",
      '--robots 2 --copies 2 --quiet-period 0 --faults {"rules":[{"kind":"write-error","rate":1}]}',
      /robot\.oops is not a function/,
    ],
    ["a full inbox", BULK, "--robots 2", /message storm: an inbox is full/],
    [
      "an endless loop",
      "while (robot.id === 2); return {};",
      "--robots 2",
      /r2 stopped responding while running p\.js; look for an endless loop.*top level of each file/,
    ],
  ],
))
  test.each(rows)("%s ends the run with one error", tier, async (_, body, options, error) => {
    const { run } = await setUp({ "p.js": protocolWith(body) });
    const { stderr, restarts } = await finish(run(`--protocol p.js --copies 1 ${options}`), 2);
    expect(stderr.match(/the run failed.*/g)).toEqual([expect.stringMatching(error)]);
    expect(stderr).not.toMatch(/^ +at |--quiet-period|--gossip-interval/m);
    expect(restarts).toBe(0);
  });
