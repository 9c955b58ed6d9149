/**
 * The command and environment of each machine. Those of containers are read from docker-compose.yml
 * and deploy/kubernetes, and a scenario changes only the settings that a user would.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseEnv } from "node:util";
import { parse } from "yaml";

import { ROOT } from "../../../tools/entries.ts";
import { containerOf, IMAGE_ENVIRONMENT, type Variables } from "../../support/compose.ts";
import { intervalMsOf, observedLengthMs, observedRoundsMax } from "./observed.ts";
import {
  COORDINATOR,
  type JobScenario,
  OBSERVED_WORDS,
  REDIS,
  REDIS_PASSWORD,
  RUN,
  SECRET,
} from "./scenario.ts";
import { CENSUS } from "./installation.ts";

/** The arguments and environment of `hearsay`. */
export interface MachineCommand {
  readonly args: readonly string[];
  readonly env: Variables;
}

const LOGGING = { HEARSAY_LOG_LEVEL: "debug" };
const COMMON = { ...LOGGING, HEARSAY_REDIS: `redis://${REDIS}` };

// A simulated test cannot read real files, so they are read when this module is loaded.
const KUBERNETES = {
  coordinator: podArguments("coordinator.yml"),
  host: podArguments("hosts.yml"),
  settings: parseEnv(readManifest("settings.env")) as Variables,
};

export function stopCommand(scenario: JobScenario): MachineCommand {
  return { args: ["stop", RUN], env: { ...COMMON, ...passwordOf(scenario) } };
}

/** Returns the command of each machine. @param directory The installed package. */
export function commandsOf(scenario: JobScenario, directory: string): Map<string, MachineCommand> {
  const commands = { shell: inShell, compose: inCompose, kubernetes: inKubernetes };
  const [host, coordinator] = commands[scenario.platform](scenario).map((command) => {
    const env = { ...command!.env, ...passwordOf(scenario) };
    if (scenario.observedRounds === undefined) return { ...command!, env };
    const protocol = `${join(directory, CENSUS)}${censusParameters(scenario)}`;
    return { ...command!, env: { ...env, HEARSAY_PROTOCOL: protocol } };
  });
  const hosts = scenario.hosts.map((name) => [name, host!] as const);
  return new Map(coordinator ? [[COORDINATOR, coordinator], ...hosts] : hosts);
}

type Commands = [host: MachineCommand, coordinator?: MachineCommand];

function inShell(scenario: JobScenario): Commands {
  const { hostedGroupCount, robotsPerProcess, isCoordinatorReplaced } = scenario;
  const out = scenario.observedRounds ? "" : " --out out.txt";
  const run = `run --run ${RUN}${out} --wait 10m --hosted ${hostedGroupCount * robotsPerProcess}`;
  return [
    { args: ["host", RUN, isCoordinatorReplaced ? "--repeat" : "--wait=10m"], env: COMMON },
    {
      args: [...run.split(" "), ...(isCoordinatorReplaced ? ["--again"] : [])],
      env: { ...COMMON, ...settingsOf(scenario) },
    },
  ];
}

/** The containers count each other, as with `--scale`, and elect one to start the coordinator. */
function inCompose(scenario: JobScenario): Commands {
  const variables = { ...LOGGING, ...settingsOf(scenario), HEARSAY_ROBOTS: "" };
  const { args, env } = containerOf("robot", variables);
  // Compose would mount the plan as a file, but the command accepts its JSON as well.
  const plan = { HEARSAY_FAULTS: settingsOf(scenario)["HEARSAY_FAULTS"] ?? "" };
  return [{ args, env: { ...env, ...plan, DNS_robot: scenario.hosts.join() } }];
}

function inKubernetes(scenario: JobScenario): Commands {
  const env = { ...IMAGE_ENVIRONMENT, ...COMMON };
  return [
    { args: KUBERNETES.host, env },
    {
      args: KUBERNETES.coordinator,
      env: { ...env, ...KUBERNETES.settings, ...settingsOf(scenario) },
    },
  ];
}

function passwordOf({ isSecretHidden }: JobScenario): Variables {
  return isSecretHidden ? { HEARSAY_REDIS_PASSWORD: REDIS_PASSWORD } : {};
}

function settingsOf(scenario: JobScenario): Variables {
  const { groupCount, robotsPerProcess, quietMs, isCoordinatorReplaced } = scenario;
  return {
    HEARSAY_JSON: "1",
    HEARSAY_ROBOTS: String(groupCount * robotsPerProcess),
    ...(robotsPerProcess > 1 && { HEARSAY_ROBOTS_PER_PROCESS: String(robotsPerProcess) }),
    ...(!scenario.observedRounds && {
      HEARSAY_SECRET: SECRET,
      HEARSAY_QUIET_PERIOD: `${quietMs}ms`,
      ...(!scenario.isSecretHidden && { HEARSAY_SHOW_SECRET: "1" }),
    }),
    // The default limit leaves too little time for several restarts within a long quiet period. A
    // replacement reads a fixed deadline from the clock of Redis, which faults can set hours ahead.
    ...((quietMs > 10_000 || scenario.platform === "kubernetes") && {
      HEARSAY_TIMEOUT: isCoordinatorReplaced ? "24h" : "10m",
    }),
    ...scenario.settings,
    ...wordSettingsOf(scenario),
    ...(scenario.crashStop && {
      HEARSAY_FAULTS: JSON.stringify({ rules: [{ kind: "crash-stop", ...scenario.crashStop }] }),
      HEARSAY_LOSS: "0.1",
      // There may be only one survivor. In an observed run, this setting would ask for words.
      ...(!scenario.observedRounds && { HEARSAY_COPIES: "1" }),
    }),
  };
}

function censusParameters(scenario: JobScenario): string {
  const { observedRounds, observedWords, isDoneEarly } = scenario;
  const rounds = observedWords === "stream" ? "" : `:rounds=${observedRoundsMax(scenario)}`;
  return rounds + (isDoneEarly ? `:doneRound=${observedRounds}` : "");
}

function wordSettingsOf(scenario: JobScenario): Variables {
  if (scenario.observedWords === undefined) return {};
  const words = { HEARSAY_WORDS: String(OBSERVED_WORDS), HEARSAY_COPIES: "1" };
  if (scenario.observedWords === "at-once") return words;
  // The last word is due shortly before the end, so that some deliveries come too late.
  const doneMs = scenario.observedRounds! * intervalMsOf(scenario);
  const lastWordMs = Math.min(doneMs, observedLengthMs(scenario)) - 150;
  return {
    ...words,
    HEARSAY_PUBLISH_EVERY: "500ms",
    HEARSAY_WARM_UP: `${lastWordMs - 500 * (OBSERVED_WORDS - 1)}ms`,
    HEARSAY_COOL_DOWN: `${observedLengthMs(scenario) - lastWordMs}ms`,
  };
}

function podArguments(file: string): string[] {
  return parse(readManifest(file)).spec.template.spec.containers[0].args;
}

function readManifest(file: string): string {
  return readFileSync(join(ROOT, "deploy/kubernetes", file), "utf8");
}
