/**
 * Validates the settings that real and simulated runs share, applies their defaults, and reads the
 * files that they name.
 *
 * @module
 */
import { existsSync, statSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import { defaultChunkBytes, splitSecret } from "../lifecycle/shares.ts";
import { streamEndMs, type WordStream } from "../../lib/gossip/deliveries.ts";
import { parseEdgeList } from "../../lib/gossip/edge_list.ts";
import { InvalidValueError } from "../../lib/errors.ts";
import { PermanentCrashes } from "../../lib/faults/permanent_crashes.ts";
import { type FaultPlan, isClaimRule } from "../../lib/faults/plan.ts";
import { lastFaultStartMs } from "../../lib/faults/plan_duration.ts";
import { DAY_MS, formatDuration, formatThousands, pluralize, quote } from "../../lib/format.ts";
import { resolveParameters, splitParameters } from "../../lib/gossip/parameters.ts";
import {
  type GeneratedTopology,
  TOPOLOGY_DEFAULTS,
  topologyProblem,
  TOPOLOGY_NAMES,
} from "../../lib/gossip/topology.ts";
import {
  hasWords,
  isAntiEntropy,
  lastObservedRound,
  observeEveryMin,
  PROTOCOL_INBOX_MAX,
  PROTOCOL_NAMES,
  type ProtocolChoice,
  protocolInStream,
  roundsOption,
  whyStreamIsNeeded,
} from "../../robots/protocols/choice.ts";
import { loadProtocol } from "../../robots/protocols/compile.ts";
import { readProtocolFile } from "../../robots/protocols/read_file.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import {
  hasOverlap,
  namedSources,
  parseRange,
  rangeName,
  RobotRanges,
} from "../../lib/robot_list.ts";
import { generateWords, SECRET_BYTES_MAX } from "../../robots/secret/split.ts";
import { decodeText, GZIP_FIRST_BYTE, readInput, readText } from "../../lib/platform/read_input.ts";
import { defaultCopies } from "../../robots/secret/distribute.ts";
import {
  checkSettings,
  formatSetting,
  SETTINGS,
  SEVERAL_WORDS,
  type SettingName,
  type SettingValues,
  type RunMode,
  settingArguments,
} from "../../robots/settings.ts";
import { DEFAULT_SECRET, type RunOptions } from "../options.ts";
import { plannedFaults } from "./faults.ts";
import { type Latency, parseLatencyMatrix, parseLatencyRange } from "../../lib/gossip/network.ts";

/** Room for about ten million edges. Parsing them takes several times as much memory. */
const EDGE_LIST_BYTES_MAX = 128 * 1024 * 1024;

/** Ample for the largest matrix with padding and comments. */
const MATRIX_BYTES_MAX = 1024 * 1024;

/** The protocol, graph, network, secret and faults of a run, and the defaults that depend on them. */
export type ResolvedSettings = Pick<
  RunOptions,
  | "robots"
  | "copies"
  | "inboxMax"
  | "protocol"
  | "protocolSource"
  | "topology"
  | "stream"
  | "network"
  | "secret"
  | "chunkBytes"
  | "faults"
> & { readonly wordCount: number };

/** The defaults that depend on the caller. */
interface CallerDefaults {
  /** The number of robots if neither `robots` nor an edge list gives one. */
  readonly defaultRobots?: number | undefined;
  /** The number of words in a run that spreads words from the start, unless a secret is given. */
  readonly defaultWords?: number | undefined;
}

/**
 * Resolves the settings that a user has given.
 *
 * @throws UserError (exit code 2) if a setting is invalid, or a file is unusable.
 */
export function resolveSettings(
  given: SettingValues,
  mode: RunMode,
  {
    defaultRobots = SETTINGS.robots.default,
    defaultWords = SETTINGS.words.default,
  }: CallerDefaults = {},
): ResolvedSettings {
  checkSettings(given, mode);
  const { protocol = SETTINGS.protocol.default, topology = SETTINGS.topology.default } = given;
  const shorthands = settingArguments({ exchange: given.exchange, fanout: given.fanout }).join(" ");
  const subject = `the protocol ${protocol}${shorthands && ` with ${shorthands}`}`;
  const gossip = { ...refuseInvalid(subject, () => protocolOf(protocol, given)) };
  const graph = refuseInvalid(`the topology ${topology}`, () =>
    graphOf(topology, given, defaultRobots),
  );
  const {
    inboxMax = isAntiEntropy(gossip.protocol) ? SETTINGS.inboxMax.default : PROTOCOL_INBOX_MAX,
  } = given;
  const faults = plannedFaults(given);
  const stream = streamOf(given);
  const need = whyStreamIsNeeded(gossip.protocol);
  if (!stream && need)
    throw new UserError(
      `cannot use ${subject} without --publish-every: ${need}; try npx hearsay ${mode === "real" ? "run" : "sim"} --protocol ${protocol} --publish-every 100ms`,
      2,
    );
  const { isObserved } = gossip.protocol;
  if (isObserved) gossip.protocol = observedProtocol(given, gossip.protocol, stream);
  if (stream) checkStream(given, mode, { ...gossip, stream, faults });
  else if (isObserved) checkObservedRun(given, mode, gossip.protocol, faults);
  // Only a real run that has a winner uses the sample text.
  const hasText = hasOwnSecret(given) || (mode === "real" && !isObserved && !stream);
  const usualWords = stream ? SEVERAL_WORDS : hasWords(gossip) ? defaultWords : 1;
  const input = secretOf({ ...given, words: given.words ?? (hasText ? undefined : usualWords) });
  const wordCount = splitSecret(input).length;
  const copies = copiesOf(given, graph.robots, wordCount, faults);
  return {
    ...gossip,
    ...graph,
    ...input,
    ...(stream && { stream }),
    ...networkOf(given),
    wordCount,
    copies,
    inboxMax,
    faults,
  };
}

/** Checks whether the user has given a secret. Unlike a generated one, it may be confidential. */
export function hasOwnSecret({ secret, secretFile }: SettingValues): boolean {
  return (secret ?? secretFile) !== undefined;
}

/** Returns a robot among `names`, which may include ranges, that is not one of the first `robots`. */
export function findUnknownRobot(names: readonly string[], robots: number): string | undefined {
  const known = new RobotRanges([rangeName(1, robots)]);
  return names.map((name) => known.findMissing(name)).find(Boolean);
}

/** Runs `read`, and turns an `InvalidValueError` into a usage error about `subject`. */
export function refuseInvalid<T>(subject: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof InvalidValueError)) throw error;
    throw new UserError(`cannot use ${subject}: ${error.message}`, 2);
  }
}

/** @throws UserError (exit code 2) if a warm-up or a cool-down is given without a stream. */
function streamOf(given: SettingValues): WordStream | undefined {
  const {
    publishEveryMs: everyMs,
    warmUpMs = SETTINGS.warmUpMs.default,
    coolDownMs = SETTINGS.coolDownMs.default,
  } = given;
  if (everyMs !== undefined) return { everyMs, warmUpMs, coolDownMs };
  const flag = findGivenFlag(given, ["warmUpMs", "coolDownMs"]);
  if (flag) throw new UserError(`cannot use ${flag} without --publish-every <duration>`, 2);
  return undefined;
}

/** @throws UserError (exit code 2) if a setting or a fault would have no effect on a stream. */
function checkStream(
  given: SettingValues,
  mode: RunMode,
  { protocol, stream, faults }: Pick<RunOptions, "protocol" | "faults"> & { stream: WordStream },
): void {
  const noWinner = "a stream of words has no winner";
  refuseInStream(findGivenFlag(given, ["quietMs", "waitForAll"]), noWinner);
  const claimRule = faults.rules.find(isClaimRule);
  refuseInStream(claimRule && `the fault ${claimRule.kind}`, noWinner);
  refuseInStream(
    mode === "simulated" && findGivenFlag(given, ["timeoutMs"]),
    "--cool-down sets the end of the run",
  );
  refuseInStream(
    !protocol.promisesConvergence && findGivenFlag(given, ["deadlineMs"]),
    `the protocol ${protocol.name} promises no convergence`,
  );
  const { words = SEVERAL_WORDS, faultMs = 0 } = given;
  const endMs = streamEndMs(stream, words);
  const length = `the run ends at ${formatDuration(endMs)}`;
  refuseInStream(
    mode === "real" && endMs > DAY_MS && pluralize(words, "word"),
    `${length}, after more than a day`,
  );
  const changeMs = Math.max(lastFaultStartMs(faults), faultMs);
  refuseInStream(
    changeMs >= endMs &&
      `a fault that ${changeMs === faultMs ? "ends" : "starts"} at ${formatDuration(changeMs)}`,
    `${length}; raise --words or --cool-down`,
  );
}

/** @throws UserError (exit code 2) if there is a `subject`, which cannot be used in a stream. */
function refuseInStream(subject: string | false | undefined, reason: string): void {
  if (subject) throw new UserError(`cannot use ${subject} with --publish-every: ${reason}`, 2);
}

/** Returns the flag of the first of `names` that the user has given. */
function findGivenFlag(given: SettingValues, names: readonly SettingName[]): string | undefined {
  const found = names.find((name) => (given[name] ?? false) !== false);
  return found && SETTINGS[found].flag;
}

/**
 * Adapts a protocol with an observer to the words of its run.
 *
 * @throws UserError (exit code 2) if it cannot have those words, or its parameters do not suit a stream.
 */
function observedProtocol(
  given: SettingValues,
  protocol: ProtocolChoice,
  stream: WordStream | undefined,
): ProtocolChoice {
  const flag = findGivenFlag(given, ["publishEveryMs", "words", "copies", "sources", "chunkBytes"]);
  if (flag === undefined) return protocol;
  if (protocol.sha256 === undefined)
    throw new UserError(
      `cannot use ${flag} with the protocol ${protocol.name}: it spreads no words`,
      2,
    );
  if (stream === undefined) return { ...protocol, spreadsWords: true };
  const { words = SEVERAL_WORDS, gossipMs = SETTINGS.gossipMs.default } = given;
  refuseInStream(
    "rounds" in splitParameters(given.protocol!).given && "the parameter rounds",
    "--cool-down sets the end of the run",
  );
  const rounds = lastObservedRound({ protocol, stream, words, gossipMs });
  const stepMin = observeEveryMin(rounds);
  refuseInStream(
    Number(protocol.parameters["observeEvery"]) < stepMin && `the protocol ${protocol.name}`,
    `its ${formatThousands(rounds)} rounds are too many to observe; set observeEvery=${stepMin}`,
  );
  return protocolInStream(protocol);
}

/** @throws UserError (exit code 2) if a setting or a fault would have no effect on an observed run. */
function checkObservedRun(
  given: SettingValues,
  mode: RunMode,
  protocol: ProtocolChoice,
  faults: FaultPlan,
): void {
  const { name } = protocol;
  const refuse = (subject: string, reason: string): never => {
    throw new UserError(`cannot use ${subject} with the protocol ${name}: ${reason}`, 2);
  };
  const refuseSettings = (names: readonly SettingName[], reason: string): void => {
    const flag = findGivenFlag(given, names);
    if (flag) refuse(flag, reason);
  };
  const noWinner = "a run with an observer has no secret and no winner";
  refuseSettings(["secret", "secretFile", "quietMs", "waitForAll"], noWinner);
  const claimRule = faults.rules.find(isClaimRule);
  if (claimRule) refuse(`the fault ${claimRule.kind}`, noWinner);
  const { gossipMs = SETTINGS.gossipMs.default, faultMs = 0 } = given;
  const rounds = lastObservedRound({ protocol, gossipMs, words: 1 });
  if (mode === "simulated")
    refuseSettings(
      protocol.promisesConvergence ? ["timeoutMs"] : ["timeoutMs", "deadlineMs"],
      `set the length of the run in rounds, as in ${roundsOption(protocol, 2 * rounds)}`,
    );
  const lengthMs = rounds * gossipMs;
  if (mode === "real" && lengthMs > DAY_MS)
    refuse(`rounds=${rounds}`, "the run would last longer than a day");
  const changeMs = Math.max(lastFaultStartMs(faults), faultMs);
  if (changeMs < lengthMs) return;
  refuse(
    `a fault that ${changeMs === faultMs ? "ends" : "starts"} at ${formatDuration(changeMs)}`,
    `the run ends at ${formatDuration(lengthMs)}; make it longer, as in ${roundsOption(protocol, rounds + Math.ceil(changeMs / gossipMs))}`,
  );
}

/**
 * Returns the number of robots that start with each word.
 *
 * @throws UserError (exit code 2) if the sources, the copies and the crashes do not fit together.
 */
function copiesOf(given: SettingValues, robots: number, words: number, plan: FaultPlan): number {
  const { sources, seed = SETTINGS.seed.default } = given;
  const count = sources === undefined ? undefined : countSources(sources, robots);
  const { survivors } = refuseInvalid(
    given.crash
      ? `--crash ${given.crash}`
      : `the fault plan ${formatSetting("faults", given.faults)}`,
    () => new PermanentCrashes(plan, { robots, seed, sources }),
  );
  const isStream = given.publishEveryMs !== undefined;
  // In a stream, a second publisher would lower the latency, so a source may stay without a word.
  const copiesMin = isStream ? 1 : Math.ceil((count ?? 1) / words);
  // A single word starts on one robot, as a rumor does in the textbooks.
  const usualCopies = isStream || words === 1 ? 1 : defaultCopies(survivors);
  const { copies = Math.max(Math.min(usualCopies, count ?? survivors), copiesMin) } = given;
  const pool = survivors < robots ? "survivors" : "robots";
  checkAtMost("sources", count ?? 0, pool, survivors);
  checkAtMost("copies", copies, count ? "sources" : pool, count ?? survivors);
  if (isStream && copies === survivors)
    throw new UserError(
      `cannot measure a stream in which each of the ${pool} publishes every word: nothing would be delivered; raise --robots, or lower --copies`,
      2,
    );
  // Names still restrict the seed's choice, but a count would have no effect.
  if (copies >= copiesMin || namedSources(sources)) return copies;
  throw new UserError(
    `cannot give a word to each of ${count} sources with ${pluralize(words, "word")} and --copies ${copies}: omit --copies, or raise it to ${copiesMin}`,
    2,
  );
}

function checkAtMost(name: string, value: number, limitName: string, limit: number): void {
  if (value <= limit) return;
  throw new UserError(
    `--${name} must not exceed the number of ${limitName}, which is ${limit}, got ${value}`,
    2,
  );
}

/** @throws UserError (exit code 2) unless `sources` is a positive count, or names distinct robots. */
export function countSources(sources: string, robots: number): number {
  const names = namedSources(sources);
  if (names === undefined && Number(sources) > 0) return Number(sources);
  if (names?.every(parseRange) && !hasOverlap(names) && !findUnknownRobot(names, robots))
    return new RobotRanges(names).length;
  throw new UserError(
    `--sources must be a positive count, or distinct robots from r1 to r${robots} such as r1+r5-r7, got ${quote(sources)}`,
    2,
  );
}

/**
 * Reads or generates the secret, and chooses the size of its chunks unless it is split into words.
 *
 * @throws UserError (exit code 2) if the secret is unreadable, empty or too large.
 */
function secretOf(given: SettingValues): Pick<RunOptions, "secret" | "chunkBytes"> {
  const { secret: text = DEFAULT_SECRET, secretFile, words, chunkBytes } = given;
  if (words !== undefined) {
    if (chunkBytes !== undefined) checkSecretSize(words * chunkBytes);
    return { secret: Buffer.concat(generateWords(words, chunkBytes)), chunkBytes };
  }
  const secret = secretFile === undefined ? Buffer.from(text) : readInput(secretFile, "secret");
  checkSecretSize(secret.length);
  return { secret, chunkBytes: chunkBytes ?? defaultChunkBytes(secret) };
}

function checkSecretSize(bytes: number): void {
  if (bytes > 0 && bytes <= SECRET_BYTES_MAX) return;
  throw new UserError(`the secret must be 1 to ${SECRET_BYTES_MAX} bytes, got ${bytes}`, 2);
}

/** Checks whether a value names a file. A built-in name wins over a file of the same name. */
function isFile(name: string, builtIn: readonly string[]): boolean {
  if (builtIn.includes(name)) return false;
  if (existsSync(name)) return true;
  if (process.env["HEARSAY_COMPOSE_PROJECT"] !== undefined && /[./]/.test(name)) {
    throw new InvalidValueError(
      "the container has no such file; Compose mounts HEARSAY_PROTOCOL_FILE, HEARSAY_PROTOCOL_DIR and HEARSAY_TOPOLOGY_FILE",
    );
  }
  const hint = /[:,=]/.test(name.slice("C:".length)) ? "; write each parameter as :name=value" : "";
  throw new InvalidValueError(`no such file, and not one of ${builtIn.join(", ")}${hint}`);
}

function protocolOf(
  text: string,
  settings: SettingValues,
): Pick<RunOptions, "protocol" | "protocolSource"> {
  const { name, given } = splitParameters(text);
  const source = isFile(name, PROTOCOL_NAMES) ? readProtocolFile(name) : undefined;
  for (const key of ["exchange", "fanout"] as const) {
    if (settings[key] === undefined) continue;
    if (key in given) throw new InvalidValueError(`--${key} sets the same parameter again`);
    given[key] = String(settings[key]);
  }
  return { protocol: loadProtocol(name, given, source), protocolSource: source };
}

function graphOf(
  text: string,
  settings: SettingValues,
  defaultRobots: number,
): Pick<RunOptions, "robots" | "topology"> {
  const { robots = defaultRobots } = settings;
  const { name, given } = splitParameters(text);
  if (Object.hasOwn(TOPOLOGY_DEFAULTS, name)) {
    const key = name as GeneratedTopology["name"];
    const topology = { name: key, parameters: resolveParameters(TOPOLOGY_DEFAULTS[key], given) };
    const problem = topologyProblem(topology, robots);
    if (problem !== undefined) throw new InvalidValueError(problem);
    return { robots, topology };
  }
  const isEdgeList = isFile(name, TOPOLOGY_NAMES);
  if (name !== text) throw new InvalidValueError("it has no parameters");
  if (!isEdgeList) return { robots };
  const { size, edges } = parseEdgeList(readEdgeList(name));
  if (settings.robots !== undefined && robots !== size)
    throw new InvalidValueError(`it has ${size} nodes, but --robots is ${robots}`);
  return { robots: size, topology: { name: "file", file: name, edges } };
}

function networkOf({ latency: text, mbitPerSec }: SettingValues): Pick<RunOptions, "network"> {
  if (text === undefined) return mbitPerSec === undefined ? {} : { network: { mbitPerSec } };
  const latency = refuseInvalid(`--latency ${text}`, () => latencyOf(text));
  return { network: { latency, ...(mbitPerSec && { mbitPerSec }) } };
}

function latencyOf(text: string): Latency {
  const range = parseLatencyRange(text);
  if (range !== undefined) return range;
  if (!existsSync(text)) {
    throw new InvalidValueError(
      process.env["HEARSAY_COMPOSE_PROJECT"] !== undefined && /\.csv$|\//i.test(text)
        ? "the container has no such file; Compose mounts the file in HEARSAY_LATENCY_FILE"
        : "no such file, and not a value such as 50ms or a range such as 20ms..80ms",
    );
  }
  if (statSync(text).size > MATRIX_BYTES_MAX)
    throw new InvalidValueError(`it is larger than ${formatThousands(MATRIX_BYTES_MAX)} bytes`);
  return parseLatencyMatrix(readText(text, "latency matrix"), text);
}

/** Reads a text file, which may be compressed, as SNAP's downloads are. */
function readEdgeList(path: string): string {
  let bytes = readInput(path, "edge list");
  try {
    if (bytes[0] === GZIP_FIRST_BYTE)
      bytes = gunzipSync(bytes, { maxOutputLength: EDGE_LIST_BYTES_MAX });
  } catch (error) {
    throw new InvalidValueError(`decompression failed: ${(error as Error).message}`);
  }
  if (bytes.length <= EDGE_LIST_BYTES_MAX) return decodeText(bytes);
  throw new InvalidValueError(`it is larger than ${formatThousands(EDGE_LIST_BYTES_MAX)} bytes`);
}
