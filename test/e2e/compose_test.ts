/**
 * Goal: docker-compose.yml is sound, and what its containers run works, started by hand.
 */
import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, it, test } from "vitest";

import { runCommand } from "../../cli/run/run.ts";
import { tempDirectory, type Running, startHearsay } from "../support/hearsay.ts";
import { startRedis } from "../support/redis.ts";
import { parseYamlSubset } from "../support/yaml_subset.ts";

const ROOT = join(import.meta.dirname, "../..");

interface Service {
  readonly image: string;
  readonly build?: string;
  readonly init?: boolean;
  readonly attach?: boolean;
  readonly labels?: readonly string[];
  readonly profiles?: readonly string[];
  readonly command: readonly string[];
  readonly environment?: Record<string, string | null>;
  readonly user?: string;
  readonly restart: string;
  readonly read_only: boolean;
  readonly cap_drop: readonly string[];
  readonly security_opt: readonly string[];
  readonly volumes?: readonly string[];
  readonly ports?: readonly string[];
  readonly scale?: string;
  readonly depends_on?: Record<string, { condition: string }>;
  readonly healthcheck?: Record<string, string | readonly string[]>;
}

interface Compose {
  readonly services: { redis: Service; coordinator: Service; robot: Service; live: Service };
  readonly volumes: Record<string, null>;
}

function compose(): Compose {
  const source = readFileSync(join(ROOT, "docker-compose.yml"), "utf8");
  return parseYamlSubset(source) as unknown as Compose;
}

/** `${NAME:-default}` and `${NAME:+instead}` as Compose reads them when no variable is set. */
function interpolate(text: string): string {
  return text.replaceAll(/\$\{\w+:([-+])([^}]*)\}/g, (_, sign: string, word: string) =>
    sign === "-" ? word : "",
  );
}

/** What the image adds to each service's own environment. */
function imageEnvironment(): Record<string, string> {
  const dockerfile = readFileSync(join(ROOT, "Dockerfile"), "utf8");
  const [, dir] = /HEARSAY_DIR=(\S+)/.exec(dockerfile)!;
  return { HEARSAY_DIR: dir! };
}

describe("docker-compose.yml", () => {
  const { services, volumes } = compose();
  const all = Object.entries(services);

  it.each(all)(
    "pins the image of %s, and gives it no power that it does not need",
    (_, service) => {
      expect(service.image).toMatch(/:\d+\.\d+\.\d+/);
      expect(service.read_only).toBe(true);
      expect(service.cap_drop).toEqual(["ALL"]);
      expect(service.security_opt).toEqual(["no-new-privileges:true"]);
      expect(["no", "on-failure", "unless-stopped"]).toContain(service.restart);
      // What we build has its user in the Dockerfile.
      const user = service.image.startsWith("hearsay:") ? "node" : service.user;
      expect(user).toMatch(/^([1-9]\d*:[1-9]\d*|node)$/);
      for (const volume of service.volumes ?? [])
        expect(volumes).toHaveProperty(volume.split(":")[0]!);
    },
  );

  it("runs our own services as a user who is not root", () => {
    const dockerfile = readFileSync(join(ROOT, "Dockerfile"), "utf8");
    expect(dockerfile.match(/^USER .*$/gm)).toEqual(["USER node"]);
    expect(dockerfile).toMatch(/npm ci .*--ignore-scripts/);
    for (const image of dockerfile.match(/^FROM .*$/gm)!) expect(image).toMatch(/:\d+\.\d+\.\d+-/);
  });

  it("gives Redis what BullMQ needs, and to this machine alone unless it is told otherwise", () => {
    const { command, healthcheck, ports } = services.redis;
    expect(command.join(" ")).toMatch(/--maxmemory-policy noeviction --hz 100 --requirepass \S+$/);
    // At rest a check is a process each time.
    expect(healthcheck).toMatchObject({ start_interval: "500ms", interval: "10m" });
    expect(ports!.map((port) => interpolate(port))).toEqual(["127.0.0.1:6379:6379"]);
  });

  it("builds the image once, and runs it with a process 1 that hands signals on", () => {
    const own = all.filter(([, service]) => service.image === services.robot.image);
    expect(own.map(([name]) => name).sort()).toEqual(["coordinator", "live", "robot"]);
    expect(own.flatMap(([name, { build }]) => (build === undefined ? [] : name))).toEqual([
      "robot",
    ]);
    for (const [, service] of own) expect(service).toMatchObject({ init: true });
  });

  it("makes a new coordinator for another secret or plan, whose files have one name inside", () => {
    for (const variable of ["HEARSAY_SECRET_FILE", "HEARSAY_FAULTS"]) {
      expect(services.coordinator.labels!.join(" ")).toContain(`\${${variable}:-}`);
    }
  });

  it("shows the coordinator alone, which ends `up`, and gives all the same results folder", () => {
    expect(all.flatMap(([name, { attach }]) => (attach === false ? name : []))).toEqual([
      "redis",
      "robot",
    ]);
    expect(services.live.command).toEqual(services.coordinator.command);
    expect(services.live.profiles).toEqual(["live"]);
    for (const service of [services.coordinator, services.robot]) {
      expect(service.volumes!.map((volume) => volume.split(":")[1])).toEqual([
        imageEnvironment()["HEARSAY_DIR"],
      ]);
    }
    // All have the same process id: only their own host names tell two robots apart.
    expect(services.robot.environment).not.toHaveProperty("HEARSAY_HOST_NAME");
  });

  it("deals as many places as it starts robots, by one setting", () => {
    expect(services.coordinator.environment!["HEARSAY_ROBOTS"]).toBe(services.robot.scale);
  });

  it("hands every setting of a run on to the coordinator", () => {
    // The page of --watch is for the machine itself.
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
    ];
    const settings = runCommand()
      .options.map((option) => option.long!.slice(2))
      .filter((name) => !others.includes(name));
    const variables = settings.map((name) => `HEARSAY_${name.replaceAll("-", "_").toUpperCase()}`);
    expect(Object.keys(services.coordinator.environment!).sort()).toEqual(variables.sort());
  });

  it("names the files of the image that are there", () => {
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

test("what the containers run reconstructs the secret, and again at the next `up`", async () => {
  const { coordinator, robot } = compose().services;
  const redis = await startRedis();
  const directory = tempDirectory();
  // Instead of the network and the volume; all the rest is what stands in the file.
  const start = ({ environment, command }: Service): Running => {
    const own = Object.entries({ ...imageEnvironment(), ...environment }).flatMap(([name, value]) =>
      value === null ? [] : [[name, interpolate(value)] as const],
    );
    const env = { ...Object.fromEntries(own), HEARSAY_REDIS: redis.url, HEARSAY_DIR: directory };
    return startHearsay(command, { env, cwd: directory });
  };
  // Robots first: nobody says that the coordinator is the quicker one.
  const robots = Array.from({ length: Number(interpolate(robot.scale!)) }, () => start(robot));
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
  // No two robots in one place; a late one may have found the run won already.
  const places = ended.map(({ stderr }) => [
    ...stderr.matchAll(/"robot":"(r\d+)","generation":1}/g),
  ]);
  const first = places.flatMap(([joined]) => joined?.[1] ?? []);
  expect(first.length).toBeGreaterThan(1);
}, 180_000);

describe("parseYamlSubset", () => {
  it("reads maps, lists, scalars, anchors and merges", () => {
    const source = `# comment
x: &base
  a: 1
  b: [ "p", "q:r" ]
y:
  <<: *base
  a: two words
  c:
    - --flag
    - "100"
    # comment
    - http://host:1
z:
w: true
`;
    expect(parseYamlSubset(source)).toEqual({
      x: { a: 1, b: ["p", "q:r"] },
      y: { a: "two words", b: ["p", "q:r"], c: ["--flag", "100", "http://host:1"] },
      z: null,
      w: true,
    });
  });

  it("reads lists of maps and literal texts, with what looks like a comment", () => {
    const source = `steps:
  # comment
  - name: one
    run: |
      echo "a: b" # not a comment

      # nor this
        indented
    with:
      x: 1
  - name: two
last: |
  end
`;
    expect(parseYamlSubset(source)).toEqual({
      steps: [
        {
          name: "one",
          run: 'echo "a: b" # not a comment\n\n# nor this\n  indented\n',
          with: { x: 1 },
        },
        { name: "two" },
      ],
      last: "end\n",
    });
  });

  it.each([
    ["a: yes", "a word that is a boolean"],
    ["a: {b: 1}", "a map in braces"],
    ["a: >\n  text", "a folded text"],
    ["a: |\nb: 1", "a text without lines"],
    ["a:\n  - b: 1\n   c: 2", "a wrong indent in a list"],
    ["a: 'x'", "single quotes"],
    ["a: 1\na: 2", "a key twice"],
    ["a: b # c", "a comment behind a value"],
    ["a:\n  b: 1\n   c: 2", "a wrong indent"],
    ["a: *b", "an alias"],
    ["x:\n  <<: *none", "an unknown anchor"],
    ["a", "no key"],
  ])("refuses %j: %s", (source) => {
    expect(() => parseYamlSubset(source)).toThrow(/cannot read line/);
  });
});
