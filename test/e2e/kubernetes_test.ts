/**
 * Checks the Kubernetes manifests, and runs their commands without a cluster.
 * test/kubernetes/check.sh tests them on a real one.
 */
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { parseEnv } from "node:util";
import { describe, expect, it, test } from "vitest";
import { parse, parseAllDocuments } from "yaml";

import { scoresCommand } from "../../cli/scores/command.ts";
import { describeUnknownVariables } from "../../cli/variables.ts";
import { DEFAULT_SECRET } from "../../coordinator/options.ts";
import { chooseGroupSize, defaultHosted } from "../../coordinator/policy/machine_fit.ts";
import { HostCheck } from "../../lib/platform/host_check.ts";
import { PACKAGE_ROOT } from "../../lib/platform/paths.ts";
import { VERSION } from "../../lib/platform/version.ts";
import { hearsayInProcess } from "../cli/in_process.ts";
import { BLOCK_CLAIMS } from "../support/blocked_run.ts";
import { eventually } from "../support/eventually.ts";
import { freePorts } from "../support/free_ports.ts";
import { hearsay, type Running, startHearsay, tempDirectory } from "../support/hearsay.ts";
import { startNode } from "../support/redis_node.ts";
import { EXIT_CODES } from "../../results/verdict.ts";

type Probe = "livenessProbe" | "readinessProbe";

interface Container extends Record<Probe, { httpGet: { path: string; port: number } }> {
  readonly image: string;
  readonly args: readonly string[];
  readonly env: readonly { name: string; value?: string }[];
}

interface Pod {
  readonly containers: readonly [Container];
  readonly initContainers?: readonly Container[];
}

const read = (path: string): string => readFileSync(join(PACKAGE_ROOT, path), "utf8");
const kustomization = parse(read("deploy/kubernetes/kustomization.yml"));
const settings = parseEnv(read("deploy/kubernetes/settings.env")) as Record<string, string>;
const workloads = (kustomization.resources as string[])
  .map((file) => `deploy/kubernetes/${file}`)
  .concat("docs/examples/deployment/kubernetes.yml")
  .flatMap((path) => parseAllDocuments(read(path)).map((document) => document.toJS()))
  .filter(({ spec }) => spec?.template !== undefined);
const pods = new Map<string, Pod>(
  workloads.map(({ metadata, spec }) => [metadata.name, spec.template.spec]),
);
const containerOf = (name: string): Container => pods.get(name)!.containers[0];

describe("the manifests", () => {
  it.each([...pods])("give %s restricted privileges, requests and probes", async (_, pod) => {
    expect(pod).toMatchObject({
      automountServiceAccountToken: false,
      enableServiceLinks: false,
      securityContext: { runAsNonRoot: true, seccompProfile: { type: "RuntimeDefault" } },
      containers: [{ livenessProbe: expect.any(Object), readinessProbe: expect.any(Object) }],
    });
    const quantity = expect.any(String);
    for (const container of [...pod.containers, ...(pod.initContainers ?? [])]) {
      expect(container).toMatchObject({
        resources: { requests: { cpu: quantity, memory: quantity }, limits: { memory: quantity } },
        securityContext: {
          allowPrivilegeEscalation: false,
          readOnlyRootFilesystem: true,
          capabilities: { drop: ["ALL"] },
        },
      });
      const env = Object.fromEntries(container.env.map(({ name }) => [name, ""]));
      expect(await describeUnknownVariables({ ...env, ...settings })).toEqual([]);
    }
  });

  it("do not repeat a run that has not passed, which would replace its results", () => {
    const { spec } = workloads.find(({ kind }) => kind === "Job");
    expect(spec.podFailurePolicy.rules).toContainEqual({
      action: "FailJob",
      onExitCodes: { operator: "In", values: [EXIT_CODES.failed, 2, EXIT_CODES.inconclusive] },
    });
  });

  it("use this version of hearsay and the same Redis as Compose", () => {
    expect(kustomization.images).toMatchObject([{ name: "hearsay", newTag: VERSION }]);
    expect(containerOf("scores").image.split(":")[1]).toBe(VERSION);
    expect(read("docker-compose.yml")).toContain(`image: ${containerOf("hearsay-redis").image}\n`);
  });

  it.each([
    [10, 1],
    [100, 10],
    [101, 1],
    [100_000, 1],
    [1_000_000, 7],
  ])("fit %i robots on %i hosts, as the guide says", (robots, hosts) => {
    const size = { memory: "1Gi" };
    expect(containerOf("hearsay-host")).toMatchObject({
      resources: { requests: size, limits: size },
    });
    const pod = { memoryBytes: 2 ** 30, heapBytes: 2 ** 29, cores: 2 };
    const run = { robots, secret: { bytes: DEFAULT_SECRET.length, wordCount: 79 } };
    const robotsPerProcess = chooseGroupSize(run, { hosted: 0 }, pod);
    expect(Math.ceil(robots / defaultHosted({ ...run, robotsPerProcess }, pod))).toBe(hosts);
  });

  it("start scores with valid options, and allow its DNS names but no others", () => {
    const { args, env } = containerOf("scores");
    const names = env.find(({ name }) => name === "HEARSAY_ALLOWED_HOSTS")!.value!;
    const command = scoresCommand()
      .exitOverride()
      .action(() => {});
    const allowed = ["--allowed-hosts", names.replaceAll("$(NAMESPACE)", "games")];
    command.parse([...args.slice(1), ...allowed], { from: "user" });
    const check = new HostCheck("0.0.0.0", command.opts()["allowedHosts"]);
    const own = ["scores", "scores-peers", "scores-0.scores-peers"].flatMap((name) =>
      ["", ".games", ".games.svc", ".games.svc.cluster.local."].map((end) => `${name}${end}:8081`),
    );
    const refused = [...own, "10-0-0-1.games.pod", "evil.games"].filter(
      (host) => !check.allows(host),
    );
    expect(refused).toEqual(["evil.games"]);
  });
});

test("the pods' commands answer their probes, complete a run and export its results", async () => {
  const { port, redis } = await startNode("standalone", {});
  // Redis refuses the pods until it gets their password.
  await redis.config("SET", "requirepass", "other");
  const env = { HEARSAY_REDIS: `redis://127.0.0.1:${port}`, HEARSAY_REDIS_PASSWORD: "a@b/#%41" };
  const secret = randomBytes(10_001);
  const directory = tempDirectory();
  writeFileSync(join(directory, "input"), secret);
  const host = await startPod("hearsay-host", env);
  const coordinator = await startPod("hearsay-coordinator", {
    ...env,
    ...settings,
    HEARSAY_ROBOTS: "2",
    HEARSAY_SECRET_FILE: join(directory, "input"),
    HEARSAY_FAULTS: BLOCK_CLAIMS[1],
  });
  for (const pod of [host, coordinator]) {
    await pod.answers("livenessProbe", 200);
    await pod.answers("readinessProbe", 503);
    expect(await pod.scrape()).toMatchObject({ hearsay_up: 0 });
  }
  await redis.config("SET", "requirepass", env.HEARSAY_REDIS_PASSWORD);
  await eventually(() => host.stderr().includes("robot-joined"));
  for (const pod of [host, coordinator]) await pod.answers("readinessProbe", 200);
  await eventually(async () => (await coordinator.scrape())["hearsay_robots"] === 2);
  await eventually(async () => (await coordinator.scrape())["hearsay_messages_sent_total"]! > 0);
  expect(await coordinator.scrape()).toMatchObject({ hearsay_up: 1 });
  expect(await host.scrape()).toEqual({
    hearsay_up: 1,
    hearsay_host_robots: 2,
    hearsay_host_processes: 2,
  });
  expect(await hearsayInProcess(["export", "demo"], { env })).toEqual({
    code: 1,
    stdout: "",
    stderr: "hearsay: cannot export run demo: it has not ended yet\n",
  });

  await hearsayInProcess(["faults", "demo", "clear"], { env });
  expect(await coordinator.finished).toMatchObject({ code: 0 });
  await host.answers("readinessProbe", 200);
  await eventually(async () => Object.values(await host.scrape()).every((value) => value === 0));
  const first = startHearsay(["export", "demo"], { env });
  const input = await buffer(first.process.stdout!);
  expect(await first.finished).toMatchObject({ code: 0, stderr: "" });
  execFileSync("tar", ["-xf", "-"], { input, cwd: directory });
  const results = join(
    directory,
    readdirSync(directory).find((name) => /^demo-\d/.test(name))!,
  );
  expect(readdirSync(results).sort()).toEqual(["report.html", "run.json", "secret.txt"]);
  expect(readFileSync(join(results, "secret.txt"))).toEqual(secret);
  expect(statSync(join(results, "secret.txt")).mode & 0o777).toBe(0o600);
  expect(await redis.pttl("hearsay:{demo}:files")).toBeGreaterThan(0);
  const kept = (await redis.hkeys("hearsay:{demo}:files")).map((field) => field.split("/")[0]);
  expect(new Set(kept)).toEqual(new Set(["report.html", "run.json"]));

  // An interrupted upload lacks its last file.
  await redis.hdel("hearsay:{demo}:files", "run.json");
  expect(await hearsayInProcess(["export", "demo"], { env })).toMatchObject({
    code: 1,
    stdout: "",
  });
  await hearsayInProcess(["clean", "demo"], { env });
  expect(await redis.exists("hearsay:{demo}:files")).toBe(0);

  await redis.config("SET", "requirepass", "other");
  await redis.call("CLIENT", "KILL", "TYPE", "normal");
  await host.answers("readinessProbe", 503);
  await host.answers("livenessProbe", 200);
});

test("refuses --keep-results if Redis would stop with the run", async () => {
  expect(await hearsay(["run", "--keep-results"], { cwd: tempDirectory() })).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("cannot use --keep-results"),
  });
});

test("reports a busy port for the health checks", async () => {
  const { port } = await startNode("standalone", {});
  expect(await hearsayInProcess(["host", "demo", "--health-bind", `${port}`])).toMatchObject({
    code: 1,
    stderr: `hearsay: cannot serve health checks on 127.0.0.1:${port}: address already in use\n`,
  });
});

/** Runs a pod's command in its own directory, with a free port for its probes. */
async function startPod(
  name: string,
  env: Record<string, string>,
): Promise<
  Running & {
    answers(probe: Probe, status: number): Promise<void>;
    scrape(): Promise<Record<string, number>>;
  }
> {
  const container = containerOf(name);
  const [port] = await freePorts(1);
  const localize = (text: string): string => text.replace(":8080", `127.0.0.1:${port}`);
  return {
    ...startHearsay(container.args.map(localize), { env, cwd: tempDirectory() }),
    async scrape() {
      const workload = workloads.find(({ metadata }) => metadata.name === name);
      const { "prometheus.io/port": target, "prometheus.io/path": path } =
        workload.spec.template.metadata.annotations;
      expect(container).toMatchObject({ ports: [{ name: "metrics", containerPort: +target }] });
      const response = await fetch(localize(`http://:${target}${path}`));
      expect(response.headers.get("content-type")).toContain("text/plain; version=0.0.4");
      const samples = (await response.text()).match(/^[^#\n].*/gm)!;
      // A sample without labels cannot reveal any text.
      for (const sample of samples) expect(sample).toMatch(/^hearsay_[a-z_]+ [\d.]+$/);
      return Object.fromEntries(
        samples.map((sample) => sample.split(" ")).map(([key, value]) => [key, Number(value)]),
      );
    },
    answers(probe, status) {
      const { httpGet } = container[probe];
      const url = localize(`http://:${httpGet.port}${httpGet.path}`);
      return eventually(async () => (await fetch(url).catch(() => undefined))?.status === status);
    },
  };
}
