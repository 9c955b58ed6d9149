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
import { tempDirectory, type Running, startHearsay } from "../support/hearsay.ts";
import { startRedis } from "../support/redis.ts";

const ROOT = join(import.meta.dirname, "../..");

interface Service {
  readonly command: readonly string[];
  readonly environment?: Record<string, string | null>;
  readonly volumes?: readonly string[];
  readonly ports?: readonly string[];
  readonly extends?: { readonly file: string; readonly service: string };
}

interface Compose {
  readonly services: Record<"redis" | "coordinator" | "robot", Service>;
}

function compose(): Compose {
  const source = readFileSync(join(ROOT, "docker-compose.yml"), "utf8");
  return parse(source, { merge: true }) as Compose;
}

/**
 * Expands `${NAME:-default}` and `${NAME:+alternative}` as Compose does when no variable is set.
 */
function interpolate(text: string): string {
  return text.replaceAll(/\$\{\w+:([-+])([^}]*)\}/g, (_, sign: string, word: string) =>
    sign === "-" ? word : "",
  );
}

/** Returns the number of containers that a service inherits when no variable is set. */
function defaultScale({ extends: base }: Service): string {
  const { services } = parse(readFileSync(join(ROOT, base!.file), "utf8"));
  return interpolate(services[interpolate(base!.service)].scale);
}

/** Returns the environment variables that the Dockerfile sets. */
function imageEnvironment(): Record<string, string> {
  const dockerfile = readFileSync(join(ROOT, "Dockerfile"), "utf8");
  const [, dir] = /HEARSAY_DIR=(\S+)/.exec(dockerfile)!;
  return { HEARSAY_DIR: dir! };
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

  it("publishes the Redis port only on the loopback interface", () => {
    expect(services.redis.ports!.map((port) => interpolate(port))).toEqual(["127.0.0.1:6379:6379"]);
  });

  it("mounts the results volume at the image's output directory", () => {
    for (const { volumes } of [services.coordinator, services.robot]) {
      expect(volumes).toEqual([`results:${imageEnvironment()["HEARSAY_DIR"]}`]);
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
      "hosted",
      "host-name",
      "out",
      "dir",
      "again",
      "no-live",
      "watch",
      "control",
      "allowed-hosts",
      "download-redis",
    ];
    const settings = runCommand()
      .options.map((option) => option.long!.slice(2))
      .filter((name) => !others.includes(name));
    const variables = settings.map((name) => `HEARSAY_${name.replaceAll("-", "_").toUpperCase()}`);
    expect(Object.keys(services.coordinator.environment!).sort()).toEqual(variables.sort());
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

test("the Compose services complete two consecutive runs with the same robots", async () => {
  const { coordinator, robot } = compose().services;
  const redis = await startRedis();
  const directory = tempDirectory();
  // Substitute local settings for the Compose network, its DNS and the volume.
  const local = {
    HEARSAY_REDIS: redis.url,
    HEARSAY_ROBOTS: defaultScale(robot),
    HEARSAY_DIR: directory,
  };
  const start = ({ environment, command }: Service): Running => {
    const own = Object.entries({ ...imageEnvironment(), ...environment }).flatMap(([name, value]) =>
      value === null ? [] : [[name, interpolate(value)] as const],
    );
    const env = { ...Object.fromEntries(own), ...local };
    return startHearsay(command, { env, cwd: directory });
  };
  // Start the robots first, as Compose does.
  const robots = Array.from({ length: Number(defaultScale(robot)) }, () => start(robot));
  for (const up of [1, 2]) {
    expect(await start(coordinator).finished, `up ${up}`).toMatchObject({ code: 0 });
  }
  for (const { process: child } of robots) child.kill("SIGTERM");
  const ended = await Promise.all(robots.map(({ finished }) => finished));
  for (const robotEnd of ended) expect(robotEnd).toMatchObject({ code: 0 });

  const results = (await readdir(directory)).sort();
  expect(results).toEqual([expect.stringMatching(/^demo-\d{8}T/), expect.stringMatching(/^demo-/)]);
  for (const name of results) {
    const record = await readFile(join(directory, name, "run.json"), "utf8");
    const { result, config } = JSON.parse(record);
    expect(result).toMatchObject({ robots: 10, claims: 1, violations: 0 });
    expect(result.file).toBe(join(directory, name, "secret.txt"));
    const written = await readFile(result.file);
    expect(createHash("sha256").update(written).digest("hex")).toBe(config.secret.sha256);
  }
  // A slow robot may start after another has already won, so some robots may never join.
  const slots = ended.map(({ stderr }) => [
    ...stderr.matchAll(/"robot":"(r\d+)","generation":1}/g),
  ]);
  const first = slots.flatMap(([joined]) => joined?.[1] ?? []);
  expect(first.length).toBeGreaterThan(1);
}, 180_000);
