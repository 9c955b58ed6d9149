/**
 * Checks that docker-compose.yml is consistent with the Dockerfile and the CLI, and runs its
 * commands without Docker. test/docker/check.sh tests it with a real Docker engine.
 */
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, it, test } from "vitest";
import { parse } from "yaml";

import { runCommand } from "../../cli/run/run.ts";
import { appendEvents } from "../../robots/redis/event_stream.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import { RunStore } from "../../robots/redis/run_store.ts";
import { BLOCK_CLAIMS, unblockClaims } from "../support/blocked_run.ts";
import {
  containerOf,
  IMAGE_ENVIRONMENT,
  interpolate,
  type Service,
  SERVICES,
  type Variables,
} from "../support/compose.ts";
import { type Finished, tempDirectory, type Running, startHearsay } from "../support/hearsay.ts";
import { eventually } from "../support/eventually.ts";
import { LONG } from "../support/runs.ts";
import { startNode } from "../support/redis_node.ts";
import { RELAY, RENAMED } from "./protocols/fixture.ts";

const ROOT = join(import.meta.dirname, "../..");

/** Returns a service with the settings that it inherits through `extends`. */
function resolve(service: Service, variables: Variables): Service {
  if (service.extends === undefined) return service;
  const { services } = parse(readFileSync(join(ROOT, service.extends.file), "utf8"), {
    merge: true,
  });
  return { ...services[interpolate(service.extends.service, variables)], ...service };
}

describe("docker-compose.yml", () => {
  const services = SERVICES;

  it.each(Object.entries(services))(
    "runs %s from a pinned image with minimal privileges",
    (_, service) => {
      expect(service).toMatchObject({
        image: expect.stringMatching(/:\d+\.\d+\.\d+/),
        read_only: true,
        cap_drop: ["ALL"],
        security_opt: ["no-new-privileges:true"],
      });
    },
  );

  it("publishes ports only on the loopback interface", () => {
    expect(services.page.ports!.map((port) => interpolate(port))).toEqual(["127.0.0.1:8080:8080"]);
    expect(services.redis.ports!.map((port) => interpolate(port))).toEqual(["127.0.0.1:6379:6379"]);
  });

  it("starts Redis for the robots, unless they use another machine's", () => {
    expect(resolve(services.robot, {})).toMatchObject({ depends_on: ["redis"] });
    expect(resolve(services.robot, { HEARSAY_REDIS: "redis://other" })).not.toHaveProperty(
      "depends_on",
    );
  });

  it.each(["", "5"])(
    "restarts only containers that cannot repeat a failed run (groups: %j)",
    (size) => {
      const variables = { HEARSAY_ROBOTS_PER_PROCESS: size };
      expect(resolve(services.robot, variables)).not.toHaveProperty("restart");
      expect(
        resolve(services.robot, { ...variables, HEARSAY_REDIS: "redis://other" }),
      ).toHaveProperty("restart");
    },
  );

  it.each(["docker-compose.yml", "deploy/compose.cluster.yml"])(
    "%s has no setting that Docker 24 refuses",
    (file) => {
      expect(readFileSync(join(ROOT, file), "utf8")).not.toContain("start_interval:");
    },
  );

  it("leaves the default timeout to the coordinator", () => {
    expect(services.robot.environment).toMatchObject({ HEARSAY_TIMEOUT: null });
  });

  it("mounts the results volume at the image's output directory", () => {
    for (const { volumes } of [services.live, services.robot]) {
      expect(volumes).toContain(`results:${IMAGE_ENVIRONMENT.HEARSAY_RUNS_DIR}`);
    }
  });

  it("passes every run option to the coordinator as an environment variable", () => {
    // Exclude options that users cannot change under Compose or that do not apply in a container.
    const others = [
      "run",
      "host-name",
      "out",
      "runs-dir",
      "again",
      "no-live",
      "watch",
      "control",
      "bind",
      "port",
      "host",
      "allowed-hosts",
      "download-redis",
      "no-download-redis",
      "wait",
      "health-bind",
      "keep-results",
    ];
    const settings = runCommand()
      .options.map((option) => option.long!.slice(2))
      .filter((name) => !others.includes(name));
    const variables = settings.map((name) => `HEARSAY_${name.replaceAll("-", "_").toUpperCase()}`);
    variables.push(
      "HEARSAY_REDIS_PASSWORD",
      "HEARSAY_COMPOSE_PROJECT",
      "HEARSAY_COMPOSE_PASSWORD_FILE",
    );
    expect(Object.keys(services.robot.environment!).sort()).toEqual(variables.sort());
    expect(services.robot.environment).toEqual({
      ...services.live.environment,
      HEARSAY_DISCOVER: "robot",
    });
  });

  it("all Dockerfile COPY sources exist and are not excluded by .dockerignore", () => {
    const dockerfile = readFileSync(join(ROOT, "Dockerfile"), "utf8");
    const ignored = readFileSync(join(ROOT, ".dockerignore"), "utf8");
    for (const [, sources] of dockerfile.matchAll(/^COPY (?!--)(.*) \S+$/gm)) {
      for (const source of sources!.split(" ")) {
        expect({ source, exists: existsSync(join(ROOT, source)) }).toMatchObject({ exists: true });
        expect(ignored).toContain(`!${source}\n`);
      }
    }
  });
});

/** A password with every character that is special in a URL, a shell or a Compose file. */
const PASSWORD = `Zx9%41k @:/#?"'$HOME\\`;

/** Starts a Redis and returns a function that starts a service without Docker. */
async function createProject(settings: Variables) {
  const redis = await startNode("standalone", {});
  await redis.redis.config("SET", "requirepass", PASSWORD);
  const directory = tempDirectory();
  const start = (name: "live" | "robot" | "page", more: Variables = {}): Running => {
    const variables: Variables = {
      HEARSAY_REDIS_PASSWORD: PASSWORD,
      ...settings,
      ...more,
    };
    const { args, env } = containerOf(name, variables);
    // Substitute local settings for the Compose network, its DNS and its mounts.
    const local = {
      HEARSAY_REDIS: `redis://127.0.0.1:${redis.port}`,
      ...("HEARSAY_DISCOVER" in env && { HEARSAY_DISCOVER: "127.0.0.1" }),
      HEARSAY_RUNS_DIR: directory,
      HEARSAY_FAULTS: variables["HEARSAY_FAULTS"] ?? "",
      HEARSAY_PROTOCOL: env["HEARSAY_PROTOCOL"]!.replace(
        /^\/protocol(\.ts)?/,
        variables["HEARSAY_PROTOCOL_FILE"] ?? variables["HEARSAY_PROTOCOL_DIR"] ?? "",
      ),
    };
    const localArgs = args.map((arg) => arg.replace("0.0.0.0", "127.0.0.1"));
    return startHearsay(localArgs, { env: { ...env, ...local }, cwd: directory });
  };
  return { directory, redis, start };
}

/** Starts two robot services, whose run cannot be won before `release` is called. */
async function startHeldRun() {
  const {
    redis: { redis },
    start,
  } = await createProject({
    HEARSAY_ROBOTS: "2",
    HEARSAY_LOG_LEVEL: "info",
    HEARSAY_FAULTS: BLOCK_CLAIMS[1],
  });
  const robots = [start("robot"), start("robot")];
  await eventually(() => robots.every(({ stderr }) => stderr().includes("robot-joined")));
  const leader = robots.find((robot) => outputOf([robot]).includes("run demo, seed"))!;
  const follower = robots.find((robot) => robot !== leader)!;
  const release = () =>
    unblockClaims(
      `redis://:${encodeURIComponent(PASSWORD)}@127.0.0.1:${redis.options.port}`,
      "demo" as RunName,
    );
  return { redis, robots, leader, follower, release };
}

/** Waits for the coordinator that a robot service has started, and returns its process ID. */
async function coordinatorPidOf({ process: { pid } }: Running): Promise<number> {
  let found = 0;
  await eventually(() => {
    const { stdout } = spawnSync("pgrep", ["-P", `${pid}`, "-f", "run --run demo"]);
    return (found = Number(stdout.toString())) > 0;
  });
  return found;
}

const outputOf = (services: readonly Running[]): string =>
  services.map(({ stdout, stderr }) => stdout() + stderr()).join("");

const finishAll = (services: readonly Running[]): Promise<Finished[]> =>
  Promise.all(services.map(({ finished }) => finished));

test("robot services elect one coordinator, complete a run with any password, and exit", async () => {
  const { directory, redis, start } = await createProject({ HEARSAY_ROBOTS: "2" });
  const alone = await finishAll([start("robot"), start("robot")]);
  expect(alone).toMatchObject([{ code: 0 }, { code: 0 }]);
  expect(await redis.redis.xlen("hearsay:demo:inbox:{r1}")).toBeGreaterThan(0);
  expect(alone.map(({ stderr }) => stderr).join()).not.toContain("host-started");
  const summaries = alone.map(({ stdout }) => stdout).filter(Boolean);
  expect(summaries).toEqual([expect.stringContaining("reconstructed the secret")]);

  const results = (await readdir(directory)).sort();
  expect(results).toEqual([expect.stringMatching(/^demo-\d{8}T/)]);
  expect(summaries[0]).toContain(`docker compose cp robot:${join(directory, results[0]!)} .\n`);
  for (const name of results) {
    const record = await readFile(join(directory, name, "run.json"), "utf8");
    const { result, config } = JSON.parse(record);
    expect(result).toMatchObject({ robots: 2, claims: 1, violationCount: 0, restarts: 0 });
    expect(result.file).toBe(join(directory, name, "secret.txt"));
    const written = await readFile(result.file);
    expect(createHash("sha256").update(written).digest("hex")).toBe(config.secret.sha256);
  }
});

test(
  "a service that restarts before the leader has stopped starts the next run",
  LONG,
  async () => {
    const {
      redis: { redis },
      start,
    } = await createProject({ HEARSAY_ROBOTS: "1" });
    const leader = start("robot", { HEARSAY_FAULTS: BLOCK_CLAIMS[1] });
    await eventually(() => outputOf([leader]).includes("knows every word"));
    leader.process.kill("SIGTERM");
    await eventually(async () => (await redis.hget("hearsay:{demo}:run", "state")) === "stopped");
    leader.process.kill("SIGSTOP");
    const restarted = start("robot");
    await eventually(async () =>
      String(await redis.get("hearsay:demo:lease:{election}")).startsWith("arrived"),
    ).finally(() => leader.process.kill("SIGCONT"));
    expect((await restarted.finished).stdout).toContain("reconstructed the secret");
  },
);

test("all robot services report a failed run, even if the first exit stops the others", async () => {
  const { start } = await createProject({
    HEARSAY_ROBOTS: "2",
    HEARSAY_LOSS: "1",
    HEARSAY_TIMEOUT: "1s",
  });
  const robots = [start("robot"), start("robot")];
  await Promise.race(robots.map(({ finished }) => finished));
  expect(outputOf(robots)).toContain("copy the results");
  for (const robot of robots) robot.process.kill("SIGTERM");
  expect(await finishAll(robots)).toMatchObject([{ code: 1 }, { code: 1 }]);
});

test("robot services fail if a robot wins a run that has another problem", LONG, async () => {
  const { redis, robots, release } = await startHeldRun();
  const store = new RunStore(redis, "demo" as RunName);
  await store.describe();
  await appendEvents(
    redis,
    store.keys,
    [{ kind: "invariant-violated", robot: "r1", count: 1 }],
    store,
  );
  await release();
  expect(await finishAll(robots)).toMatchObject([{ code: 1 }, { code: 1 }]);
  expect(await store.runFields()).toMatchObject({ state: "won" });
});

test("robot services exit if their coordinator rejects a setting", LONG, async () => {
  const { start } = await createProject({ HEARSAY_LOSS: "2" });
  const ends = await finishAll([start("robot"), start("robot")]);
  expect(ends).toMatchObject([{ code: 2 }, { code: 2 }]);
  expect(
    ends
      .map(({ stderr }) => stderr)
      .join()
      .match(/Expected a number from 0 to 1/g),
  ).toHaveLength(1);
});

test("the robot service of a second machine takes part in every run", LONG, async () => {
  const { start } = await createProject({ HEARSAY_ROBOTS: "2", HEARSAY_QUIET_PERIOD: "3s" });
  const remote = start("robot", { HEARSAY_REDIS: "redis://first-machine" });
  for (const up of [1, 2]) {
    expect((await start("robot").finished).stdout).toContain("reconstructed the secret");
    expect(remote.stderr().match(/host-started/g)).toHaveLength(up);
  }
  remote.process.kill("SIGTERM");
  expect(await remote.finished).toMatchObject({ code: 0, stdout: "" });
});

test("the live service completes a run, and the page service shows the latest", async () => {
  const { start } = await createProject({ HEARSAY_ROBOTS: "1", HEARSAY_PAGE_PORT: "0" });
  const page = start("page");
  await eventually(() => page.stderr().includes("waiting: run demo not found"));
  const first = start("live", { HEARSAY_QUIET_PERIOD: "1h", HEARSAY_SEED: "first" });
  await eventually(() => page.stdout().includes("live at"));
  first.process.kill("SIGINT");
  await first.finished;
  expect(await start("live", { HEARSAY_SEED: "second" }).finished).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/compose create .*robot && docker compose cp robot:/),
  });

  const { body } = await fetch(new URL("events", /http\S+/.exec(page.stdout())![0]));
  let shown = "";
  for await (const chunk of body!)
    if ((shown += Buffer.from(chunk).toString()).includes("r1 won")) break;
  expect(shown).toContain("seed second");
  page.process.kill("SIGINT");
  expect(await page.finished).toMatchObject({ code: 0 });
});

describe("the election", LONG, () => {
  it.each(["SIGTERM", "SIGKILL", "SIGSTOP"] as const)(
    "continues the run after %s of the coordinating container",
    async (signal) => {
      const { redis, robots, leader, follower, release } = await startHeldRun();
      const id = await redis.hget("hearsay:{demo}:run", "id");
      // Docker sends SIGTERM only to a container's first process.
      const pids = [leader.process.pid!];
      if (signal !== "SIGTERM") pids.unshift(await coordinatorPidOf(leader));
      for (const pid of pids) process.kill(pid, signal);
      await eventually(() => outputOf([follower]).includes("attached to run demo"));
      if (signal === "SIGSTOP") for (const pid of pids) process.kill(pid, "SIGCONT");
      await release();
      await finishAll(robots);
      expect(outputOf(robots).match(/reconstructed the secret/g)).toHaveLength(1);
      expect(await redis.hget("hearsay:{demo}:run", "id")).toBe(id);
    },
  );

  it("leaves the run to a container that arrives while the leader asks for a successor", async () => {
    const { redis, leader, follower } = await startHeldRun();
    const key = "hearsay:demo:lease:{election}";
    follower.process.kill("SIGTERM");
    await follower.finished;
    leader.process.kill("SIGTERM");
    await eventually(async () => (await redis.get(key)) === "resigning");
    await redis.set(key, "arrived:another", "KEEPTTL");
    await leader.finished;
    expect(await redis.hget("hearsay:{demo}:run", "state")).toBe("running");
  });

  it("ends the run if all containers are stopped, as by Ctrl-C", async () => {
    const { redis, robots, leader, follower } = await startHeldRun();
    for (const robot of robots) robot.process.kill("SIGTERM");
    expect(await finishAll([leader, follower])).toMatchObject([{ code: 130 }, { code: 143 }]);
    expect(await redis.hget("hearsay:{demo}:run", "state")).toBe("stopped");
  });

  it("keeps its coordinator when Redis loses the lease and the run", async () => {
    const { redis, robots, leader, follower, release } = await startHeldRun();
    await redis.flushall();
    await eventually(async () => (await redis.hget("hearsay:{demo}:run", "state")) === "running");
    await release();
    expect(await finishAll(robots)).toMatchObject([{ code: 0 }, { code: 0 }]);
    expect(leader.stdout()).toContain("reconstructed the secret");
    expect(outputOf([follower])).not.toContain("run demo, seed");
  });

  it("waits for a coordinator that is slow to load", async () => {
    const { start } = await createProject({ HEARSAY_ROBOTS: "2" });
    const leader = start("robot");
    const pid = await coordinatorPidOf(leader);
    process.kill(pid, "SIGSTOP");
    const follower = start("robot", { HEARSAY_LOG_LEVEL: "info" });
    // A host repeats this event after ten seconds, which is longer than an election takes.
    await eventually(() => /host-waiting.*host-waiting|run demo, seed/s.test(outputOf([follower])));
    process.kill(pid, "SIGCONT");
    expect(await finishAll([leader, follower])).toMatchObject([
      { code: 0, stdout: expect.stringContaining("reconstructed the secret") },
      { code: 0, stdout: "" },
    ]);
  });

  it("replaces a killed coordinator, but not forever", async () => {
    const { start } = await createProject({ HEARSAY_QUIET_PERIOD: "1h" });
    const robot = start("robot");
    for (const kills of [1, 2, 3]) {
      await eventually(() => outputOf([robot]).match(/run demo, seed/g)?.length === kills);
      process.kill(await coordinatorPidOf(robot), kills === 1 ? "SIGTERM" : "SIGKILL");
    }
    expect((await robot.finished).stderr).toContain("killed by SIGKILL; giving up after 3 starts");
  });

  it("replaces an abandoned run that has other settings", async () => {
    const { start } = await createProject({ HEARSAY_ROBOTS: "1" });
    const first = start("robot", { HEARSAY_QUIET_PERIOD: "1h", HEARSAY_LOG_LEVEL: "info" });
    await eventually(() => first.stderr().includes("robot-joined"));
    for (const pid of [await coordinatorPidOf(first), first.process.pid!])
      process.kill(pid, "SIGKILL");
    expect((await start("robot").finished).stdout).toContain("reconstructed the secret");
  });
});

it("the elected coordinator and its host share a protocol file", LONG, async () => {
  const { start } = await createProject({
    HEARSAY_PROTOCOL_FILE: RELAY,
    HEARSAY_PROTOCOL: ":repeats=2",
    HEARSAY_TOPOLOGY: "line",
    HEARSAY_ROBOTS: "3",
    HEARSAY_WORDS: "1",
    HEARSAY_COPIES: "1",
    HEARSAY_LOSS: "0",
    HEARSAY_WAIT_FOR_ALL: "1",
  });
  const { stdout, stderr } = await start("robot").finished;
  expect(stdout, stderr).toMatch(/reconstructed the secret[^]*messages +4 relay/);
});

it("finds the main file in a protocol's directory", LONG, async () => {
  const variables = { HEARSAY_PROTOCOL_DIR: RENAMED, HEARSAY_PROTOCOL: "main.mjs" };
  const { start } = await createProject({ ...variables, HEARSAY_ROBOTS: "2", HEARSAY_LOSS: "0" });
  const { stdout, stderr } = await start("robot").finished;
  expect(stdout, stderr).toMatch(/messages +\d+ renamed/);
});

it("tells the user to restart a container that has an outdated protocol file", async () => {
  const { start } = await createProject({ HEARSAY_PROTOCOL_FILE: RELAY, HEARSAY_ROBOTS: "1" });
  start("robot", {
    HEARSAY_REDIS: "redis://first-machine",
    HEARSAY_PROTOCOL_FILE: join(ROOT, "docs/examples/forward.mjs"),
  });
  const live = start("live", { HEARSAY_QUIET_PERIOD: "1h" });
  await eventually(() => outputOf([live]).includes("differs from the run's protocol file"));
  expect(outputOf([live])).toContain("'docker compose restart robot'");
});
