/**
 * Checks that docker-compose.yml is consistent with the Dockerfile and the CLI, and runs its
 * commands without Docker. test/docker/check.sh tests it with a real Docker engine.
 */
import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, it, test } from "vitest";
import { parse } from "yaml";

import { runCommand } from "../../cli/run/run.ts";
import { type Finished, tempDirectory, type Running, startHearsay } from "../support/hearsay.ts";
import { eventually } from "../support/eventually.ts";
import { LONG } from "../support/runs.ts";
import { startNode } from "../support/redis_node.ts";

const ROOT = join(import.meta.dirname, "../..");

type Variables = Readonly<Record<string, string>>;

interface Service {
  readonly command: readonly string[];
  readonly environment?: Record<string, string | null>;
  readonly volumes?: readonly string[];
  readonly ports?: readonly string[];
  readonly extends?: { readonly file: string; readonly service: string };
}

interface Compose {
  readonly services: Record<"redis" | "coordinator" | "robot" | "page", Service>;
}

function compose(): Compose {
  const source = readFileSync(join(ROOT, "docker-compose.yml"), "utf8");
  return parse(source, { merge: true }) as Compose;
}

/** Expands `${NAME}`, `${NAME:-default}` and `${NAME:+alternative}` as Compose does. */
function interpolate(text: string, variables: Variables = {}): string {
  const expression = /\$\{(\w+)(?::([-+])([^}]*))?\}/g;
  return text.replaceAll(expression, (_, name: string, sign?: string, word: string = "") => {
    const value = variables[name] ?? "";
    return sign === "+" ? value && word : value || word;
  });
}

/** Returns a service with the settings that it inherits through `extends`. */
function resolve(service: Service, variables: Variables): Service {
  if (service.extends === undefined) return service;
  const { services } = parse(readFileSync(join(ROOT, service.extends.file), "utf8"), {
    merge: true,
  });
  return { ...services[interpolate(service.extends.service, variables)], ...service };
}

/** Returns the environment variables that the Dockerfile sets. */
function imageEnvironment(): Record<string, string> {
  const dockerfile = readFileSync(join(ROOT, "Dockerfile"), "utf8");
  const [, dir] = /HEARSAY_RUNS_DIR=(\S+)/.exec(dockerfile)!;
  return { HEARSAY_RUNS_DIR: dir! };
}

describe("docker-compose.yml", () => {
  const { services } = compose();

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

  it("leaves the default timeout to the coordinator", () => {
    expect(services.coordinator.environment).toMatchObject({ HEARSAY_TIMEOUT: null });
  });

  it("mounts the results volume at the image's output directory", () => {
    for (const { volumes } of [services.coordinator, services.robot]) {
      expect(volumes).toEqual([`results:${imageEnvironment()["HEARSAY_RUNS_DIR"]}`]);
    }
  });

  it("starts the robot containers before the coordinator counts them", () => {
    expect(services.coordinator).toMatchObject({
      environment: { HEARSAY_DISCOVER: "robot", HEARSAY_ROBOTS: null },
      depends_on: expect.arrayContaining(["robot"]),
    });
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
      "wait",
      "health-bind",
      "keep-results",
    ];
    const settings = runCommand()
      .options.map((option) => option.long!.slice(2))
      .filter((name) => !others.includes(name));
    const variables = settings.map((name) => `HEARSAY_${name.replaceAll("-", "_").toUpperCase()}`);
    variables.push("HEARSAY_REDIS_PASSWORD", "HEARSAY_COMPOSE_PROJECT");
    for (const { environment } of [services.coordinator, services.robot]) {
      expect(Object.keys(environment!).sort()).toEqual(variables.sort());
    }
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
  const start = (name: "coordinator" | "robot" | "page", more: Variables = {}): Running => {
    const variables: Variables = {
      COMPOSE_PROJECT_NAME: "hearsay",
      HEARSAY_REDIS_PASSWORD: PASSWORD,
      ...settings,
      ...more,
    };
    const { environment = {}, command } = resolve(compose().services[name], variables);
    const env = Object.entries(environment).map(([variable, value]) => [
      variable,
      value === null ? (variables[variable] ?? "") : interpolate(value, variables),
    ]);
    // Substitute local settings for the Compose network, its DNS and the volume.
    const local = {
      HEARSAY_REDIS: `redis://127.0.0.1:${redis.port}`,
      HEARSAY_DISCOVER: "127.0.0.1",
      HEARSAY_RUNS_DIR: directory,
    };
    const args = command.map((word) =>
      interpolate(word, variables).replace("0.0.0.0", "127.0.0.1"),
    );
    return startHearsay(args, { env: { ...Object.fromEntries(env), ...local }, cwd: directory });
  };
  return { directory, redis, start };
}

/** Waits until the coordinator holds the run's name, so that no robot service starts its own. */
async function startCoordinator(
  start: (name: "coordinator", more: Variables) => Running,
  more: Variables = {},
): Promise<Running> {
  const coordinator = start("coordinator", more);
  await eventually(() => (coordinator.stdout() + coordinator.stderr()).includes("run demo, seed"));
  return coordinator;
}

const finishAll = (services: readonly Running[]): Promise<Finished[]> =>
  Promise.all(services.map(({ finished }) => finished));

test("the coordinator and robot services complete a run with any password, and exit", async () => {
  const { start } = await createProject({ HEARSAY_ROBOTS: "2" });
  const first = await startCoordinator(start);
  const [robot, coordinator] = await finishAll([start("robot"), first]);
  expect([robot, coordinator]).toMatchObject([{ code: 0, stdout: "" }, { code: 0 }]);
  expect(coordinator!.stdout).toMatch(/docker compose cp robot:\S+demo-\S+ \.\n/);
});

test("robot services start a coordinator if there is none, and leave Redis running", async () => {
  const { directory, redis, start } = await createProject({ HEARSAY_ROBOTS: "2" });
  const alone = await finishAll([start("robot"), start("robot")]);
  expect(alone).toMatchObject([{ code: 0 }, { code: 0 }]);
  expect(await redis.redis.xlen("hearsay:demo:inbox:{r1}")).toBeGreaterThan(0);
  expect(alone.map(({ stderr }) => stderr).join()).not.toContain("died");
  const summaries = alone.map(({ stdout }) => stdout).filter(Boolean);
  expect(summaries).toEqual([expect.stringContaining("reconstructed the secret")]);

  const results = (await readdir(directory)).sort();
  expect(results).toEqual([expect.stringMatching(/^demo-\d{8}T/)]);
  expect(summaries[0]).toContain(`docker compose cp robot:${join(directory, results[0]!)} .\n`);
  for (const name of results) {
    const record = await readFile(join(directory, name, "run.json"), "utf8");
    const { result, config } = JSON.parse(record);
    expect(result).toMatchObject({ robots: 2, claims: 1, violations: 0, restarts: 0 });
    expect(result.file).toBe(join(directory, name, "secret.txt"));
    const written = await readFile(result.file);
    expect(createHash("sha256").update(written).digest("hex")).toBe(config.secret.sha256);
  }
});

test("robot services exit if their coordinator rejects a setting", LONG, async () => {
  const { start } = await createProject({ HEARSAY_LOSS: "2" });
  const ends = await finishAll([start("robot"), start("robot")]);
  expect(ends).toMatchObject([{ code: 0 }, { code: 0 }]);
  expect(ends.map(({ stderr }) => stderr).join()).toContain("Expected a number from 0 to 1");
});

test("robot services stay for the run that replaces a dead coordinator's", LONG, async () => {
  const { start } = await createProject({ HEARSAY_ROBOTS: "1" });
  const first = await startCoordinator(start, { HEARSAY_QUIET_PERIOD: "1h" });
  const robot = start("robot", { HEARSAY_LOG_LEVEL: "info" });
  await eventually(() => robot.stderr().includes("robot-joined"));
  first.process.kill("SIGKILL");
  const ends = await finishAll([start("coordinator"), robot]);
  const logs = ends.map(({ stderr }) => stderr).join("\n");
  expect(ends, logs).toMatchObject([{ code: 0 }, { code: 0 }]);
});

test("the robot service of a second machine takes part in every run", LONG, async () => {
  const { start } = await createProject({ HEARSAY_ROBOTS: "2" });
  const robot = start("robot", { HEARSAY_REDIS: "redis://first-machine" });
  for (const up of [1, 2]) {
    expect(await start("coordinator").finished, `up ${up}`).toMatchObject({ code: 0 });
  }
  robot.process.kill("SIGTERM");
  expect(await robot.finished).toMatchObject({ code: 0, stdout: "" });
});

test("the robot and page services stay for the run of a restarted coordinator", async () => {
  const { start } = await createProject({ HEARSAY_ROBOTS: "1", HEARSAY_PAGE_PORT: "0" });
  const page = start("page");
  await eventually(() => page.stderr().includes("waiting: run demo not found"));
  const first = await startCoordinator(start, {
    HEARSAY_QUIET_PERIOD: "1h",
    HEARSAY_SEED: "first",
  });
  const robot = start("robot", { HEARSAY_LOG_LEVEL: "info" });
  await eventually(
    () => robot.stderr().includes("robot-joined") && page.stdout().includes("live at"),
  );
  first.process.kill("SIGTERM");
  await first.finished;
  const ends = await finishAll([start("coordinator", { HEARSAY_SEED: "second" }), robot]);
  expect(ends).toMatchObject([{ code: 0 }, { code: 0 }]);

  const { body } = await fetch(new URL("events", /http\S+/.exec(page.stdout())![0]));
  let shown = "";
  for await (const chunk of body!)
    if ((shown += Buffer.from(chunk).toString()).includes("r1 won")) break;
  expect(shown).toContain("seed second");
  page.process.kill("SIGINT");
  expect(await page.finished).toMatchObject({ code: 0 });
});

test.for(["coordinator", "robot"] as const)(
  "a %s service continues the run of a stopped coordinator, and then all services exit",
  LONG,
  async (service) => {
    const { redis, start } = await createProject({
      HEARSAY_ROBOTS: "1",
      HEARSAY_LOG_LEVEL: "info",
    });
    const first = await startCoordinator(start);
    await redis.redis.set("hearsay:{demo}:winner", "junk");
    const robot = start("robot");
    await eventually(() => robot.stderr().includes("robot-joined"));
    first.process.kill("SIGTERM");
    await first.finished;
    const second = start(service);
    await eventually(() => (second.stdout() + second.stderr()).includes("attached to run demo"));
    await redis.redis.del("hearsay:{demo}:winner");
    expect(await finishAll([second, robot])).toMatchObject([{ code: 0 }, { code: 0 }]);
    expect(second.stdout()).toContain("reconstructed the secret");
  },
);

test("the other robot services start over if the coordinating one is removed", LONG, async () => {
  const { start } = await createProject({ HEARSAY_ROBOTS: "2", HEARSAY_LOG_LEVEL: "info" });
  const first = start("robot", { HEARSAY_QUIET_PERIOD: "1h" });
  await eventually(() => first.stderr().includes("robot-joined"));
  const second = start("robot");
  await eventually(() => second.stderr().includes("robot-joined"));
  first.process.kill("SIGTERM");
  expect((await second.finished).stdout).toContain("reconstructed the secret");
});
