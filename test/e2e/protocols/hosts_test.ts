/** Tests protocol files and edge lists with several hosts and coordinators. */
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Redis } from "ioredis";
import { expect, onTestFinished, test } from "vitest";

import { readProtocolFile } from "../../../robots/protocols/read_file.ts";
import { BLOCK_CLAIMS, unblockClaims } from "../../support/blocked_run.ts";
import { eventually } from "../../support/eventually.ts";
import { redisUrl, startRedis, openRedis } from "../../support/redis.ts";
import { LONG } from "../../support/runs.ts";
import { finish, ONE_WORD, printed, protocolWith, RELAY, RENAMED, setUp } from "./fixture.ts";

const CODE = readFileSync(RELAY, "utf8");
const FILES = {
  "mine.ts": CODE,
  "copy.ts": CODE,
  "other.ts": `${CODE}// Edited.`,
  "edges.txt": "0 1\n1 2\n",
};
const HELD = BLOCK_CLAIMS.join(" ");

test("a file wins on hosts that have a copy, others refuse, and Redis never sees the code", async () => {
  const { url } = await startRedis();
  const monitor = await ((await openRedis(url)) as Redis).monitor();
  onTestFinished(() => monitor.disconnect());
  let commands = "";
  monitor.on("monitor", (_, args: string[]) => (commands += args.join(" ")));
  const { run, start, name } = await setUp(FILES);
  const running = run(
    `--redis ${url} --protocol mine.ts:repeats=2 --topology edges.txt --robots-per-process 2 --hosted 0 ${ONE_WORD}`,
  );
  const host = (options: string) =>
    start(`host ${name} --redis ${url} --wait 5m --hosted 1 --log-level error ${options}`);

  // The run's path exists on these hosts too, but they must not load it.
  const [missing, different] = await Promise.all([
    host("").finished,
    host("--protocol other.ts").finished,
  ]);
  expect(missing).toMatchObject({
    code: 2,
    stderr: `hearsay: cannot join run ${name}: it uses the protocol file mine.ts; copy that file and its imports to this host, and pass it with --protocol\n`,
  });
  expect(different).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/other\.ts \(sha256 \w+\) differs from the run's/),
  });
  await printed(running, "differs from the run's protocol file");

  host("--protocol mine.ts");
  host("--protocol copy.ts");
  expect(await finish(running)).toMatchObject({
    protocol: "mine.ts:repeats=2",
    topology: "edges.txt",
    robotsComplete: 3,
    messagesByName: { relay: 4 },
  });
  expect(commands).toContain(readProtocolFile(RELAY).sha256);
  expect(commands).not.toContain("forwardNewWords");
});

test("a host notices a change to imported data, which Redis never sees", async () => {
  const { url } = await startRedis();
  const monitor = await ((await openRedis(url)) as Redis).monitor();
  onTestFinished(() => monitor.disconnect());
  let commands = "";
  monitor.on("monitor", (_, args: string[]) => (commands += args.join(" ")));
  const { run, start, name, cwd, write } = await setUp();
  cpSync(RENAMED, join(cwd, "copy"), { recursive: true });
  cpSync(RENAMED, join(cwd, "own"), { recursive: true });
  const settings = '{ "name": "renamed", "unusedSetting": 1 }';
  write("own/settings.json", settings);
  const running = run(`--redis ${url} --protocol own/main.mjs --robots 2 --hosted 1 ${ONE_WORD}`);
  const host = start(`host ${name} --redis ${url} --repeat --protocol copy/main.mjs`);
  await printed(host, "copy/main.mjs with its imports (sha256");
  write("copy/settings.json", settings);
  expect(await finish(running)).toMatchObject({ messagesByName: { renamed: 1 } });
  expect(commands).not.toMatch(/unusedSetting|renameMessages/);
});

test.each([
  ["report: fail", "() => ({})"],
  ["report: () => 0", "fail"],
])(
  "a real run names the imported file in which { %s } or %s throws",
  async (handlers, observer) => {
    const { run } = await setUp({
      "main.js": `import fail from "./fail.js";
      export default { start: () => ({ ${handlers} }), observe: () => ${observer} };`,
      "fail.js": '\nexport default () => { throw new Error("broken"); };',
    });
    const { stderr } = await finish(run("--protocol main.js --robots 1"), 2);
    expect(stderr).toContain("broken (fail.js:2)");
  },
);

test(
  "files are compared by hash, and survive an edit, a new coordinator and a new attempt",
  LONG,
  async () => {
    const { run, start, name, write, store } = await setUp({
      ...FILES,
      "same.txt": "# A comment.\n0 1\n1 2\n",
      "ring.txt": "0 1\n1 2\n2 0\n",
    });
    const coordinate = (protocol: string, edges: string) =>
      run(`--protocol ${protocol} --topology ${edges} --hosted 0 ${HELD}`);
    const first = coordinate("mine.ts", "edges.txt");
    start(`host ${name} --wait 5m --protocol mine.ts`);
    await printed(first, "3 of 3 robots know every word");
    expect((await start(`status ${name}`).finished).stdout).toMatch(
      /protocol mine\.ts:repeats=1 .* topology edges\.txt/,
    );
    expect((await start(`inspect ${name} --stream inbox`).finished).stdout).toMatch(
      / relay +generation 1.*\n +data +0/,
    );
    write("mine.ts", "broken(");
    first.process.kill("SIGTERM");
    await first.finished;

    expect((await coordinate("other.ts", "ring.txt").finished).stderr).toMatch(
      /differs in the protocol.*--topology/,
    );
    const second = coordinate("copy.ts", "same.txt");
    await printed(second, "3 of 3 robots know every word");
    await store.redis.del(store.keys.run, store.keys.topology);
    await printed(second, "starting attempt 2");
    await eventually(async () => (await store.describe())?.state === "running");
    await unblockClaims(redisUrl(), name);
    expect(await finish(second)).toMatchObject({ attempts: 2, claims: 1 });
  },
);

test(
  "a host with --repeat joins once its file matches, and reports the protocol's error",
  LONG,
  async () => {
    const code = protocolWith('robot.send(9, "hello");');
    const { run, start, name, write } = await setUp({ "mine.ts": code, "copy.ts": CODE });
    const running = run("--protocol mine.ts --robots 2 --copies 1 --hosted 0");
    const host = start(`host ${name} --repeat --protocol copy.ts`);
    await printed(host, "differs from the run's protocol file");
    write("copy.ts", code);
    expect((await finish(running, 2)).stderr).toMatch(/cannot send to 9, .*\(copy\.ts:2\)/);
    expect(host.stderr().match(/differs/g)).toHaveLength(1);
  },
);

test(
  "a late host takes no running robot, whose words flooding would not restore",
  LONG,
  async () => {
    const { run, start, name } = await setUp();
    const running = run(`--protocol flood --topology line --robots 3 ${ONE_WORD} ${HELD}`);
    await printed(running, "3 of 3 robots know every word");
    start(`host ${name}`);
    expect(await start(`robot ${name}`).finished).toMatchObject({ code: 2 });
    await printed(running, "cannot take over running robots");
    await unblockClaims(redisUrl(), name);
    expect(await finish(running)).toMatchObject({ restarts: 0, robotsComplete: 3 });
  },
);

test("a robot cannot join outside the graph", LONG, async () => {
  const { run, start, name } = await setUp();
  await printed(run(`--topology line --robots 2 ${HELD}`), "2 of 2 robots know every word");
  const robots = [start(`robot ${name}`), start(`robot ${name}`)];
  expect(await Promise.race(robots.map(({ finished }) => finished))).toMatchObject({
    code: 2,
    stderr: expect.stringContaining(
      `cannot add a robot to run ${name}: its topology (line) has only r1 to r2\n`,
    ),
  });
});

test("a robot that joins the complete graph gets an answer to its only request", LONG, async () => {
  const { run, start, name } = await setUp({
    "p.js": protocolWith(`for (const peer of robot.neighbors) robot.send(peer, "ask");
      return { onMessage({ from, name }) { if (name === "ask") robot.send(from, "tell", { words: robot.known }); } };`),
  });
  const running = run(`--protocol p.js --robots 1 ${HELD}`);
  await printed(running, "r1 knows every word");
  start(`robot ${name} --protocol p.js`);
  await printed(running, "r2 knows every word");
  await unblockClaims(redisUrl(), name);
  expect((await finish(running)).messagesByName).toEqual({ ask: 1, tell: 1 });
});
