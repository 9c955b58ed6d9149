/**
 * Validates the settings that real and simulated runs share, applies their defaults, and reads the
 * files that they name.
 *
 * @module
 */
import { streamEndMs, type WordStream } from "../../lib/gossip/deliveries.ts";
import { InvalidValueError } from "../../lib/errors.ts";
import { PermanentCrashes } from "../../lib/faults/permanent_crashes.ts";
import { type FaultPlan, isClaimRule } from "../../lib/faults/plan.ts";
import { lastFaultStartMs } from "../../lib/faults/plan_duration.ts";
import { DAY_MS, formatDuration, formatThousands, pluralize, quote } from "../../lib/format.ts";
import { resolveParameters, splitParameters } from "../../lib/gossip/parameters.ts";
import {
  formatTopology,
  type GeneratedTopology,
  TOPOLOGY_DEFAULTS,
  topologyProblem,
} from "../../lib/gossip/topology.ts";
import {
  hasWords,
  isAntiEntropy,
  lastObservedRound,
  observeEveryMin,
  PROTOCOL_INBOX_MAX,
  type ProtocolChoice,
  protocolInStream,
  whyStreamIsNeeded,
} from "../../robots/protocols/choice.ts";
import { refuseInvalid, usageError } from "../../lib/platform/user_error.ts";
import {
  hasOverlap,
  namedSources,
  parseRange,
  rangeName,
  RobotRanges,
} from "../../lib/robot_list.ts";
import {
  concatWords,
  generateWords,
  SECRET_BYTES_MAX,
  splitSecret,
  WORDS_MAX,
} from "../../robots/secret/split.ts";
import { defaultCopies } from "../../robots/secret/distribute.ts";
import {
  roundsOption,
  checkSettings,
  FLAGS,
  formatSetting,
  SETTINGS,
  SEVERAL_WORDS,
  type SettingName,
  type SettingValues,
  type RunMode,
  type Spelling,
} from "../../robots/settings.ts";
import type { RunOptions } from "../options.ts";
import { addPlans, rulesOf } from "./faults.ts";
import { readEdgeList, readLatencyMatrix, readProtocol, readSecret } from "./files.ts";
import {
  FROM_EDGES,
  type NetworkSettings,
  parseBandwidths,
  parseLatencyRange,
  summarizeLatencies,
} from "../../lib/gossip/network.ts";
import { ownCommand } from "../../lib/platform/own_command.ts";

/** The settings that stand for a parameter of the protocol. */
const SHORTHANDS = ["exchange", "fanout"] as const;

/** The protocol, graph, network, secret and faults of a run, and the defaults that depend on them. */
export type ResolvedSettings = Pick<
  RunOptions,
  | "robots"
  | "copies"
  | "inboxMax"
  | "protocol"
  | "protocolSource"
  | "topology"
  | "labels"
  | "sources"
  | "stream"
  | "network"
  | "secret"
  | "chunkBytes"
  | "faults"
> & { readonly wordCount: number };

/** The parts of planning that depend on the caller. */
export interface PlannerOptions {
  /** The names of the settings in an error. @default their flags */
  readonly names?: Spelling | undefined;
  /** The protocol that the settings name, if the caller has loaded it. */
  readonly loaded?: ProtocolChoice | undefined;
  /** The number of robots if neither `robots` nor an edge list gives one. */
  readonly defaultRobots?: number | undefined;
  /** The number of words in a run that spreads words from the start, unless a secret is given. */
  readonly defaultWords?: number | undefined;
}

interface UserInput {
  readonly given: SettingValues;
  readonly mode: RunMode;
  readonly names: Spelling;
}

/**
 * Resolves the settings that a user has given.
 *
 * @throws UserError (exit code 2) if a setting is invalid, or a file is unusable.
 */
export function resolveSettings(
  given: SettingValues,
  mode: RunMode,
  options: PlannerOptions = {},
): ResolvedSettings {
  const { names = FLAGS, loaded, defaultWords = SETTINGS.words.default } = options;
  const input = { given, mode, names };
  checkSettings(given, mode);
  const { protocol = SETTINGS.protocol.default, topology = SETTINGS.topology.default } = given;
  const shorthands = SHORTHANDS.flatMap((key) => (given[key] ? [names[key], given[key]] : []));
  const subject = `the protocol ${protocol}${shorthands[0] ? ` with ${shorthands.join(" ")}` : ""}`;
  const gossip = loaded
    ? { protocol: loaded }
    : { ...refuseInvalid(subject, () => protocolOf(protocol, input)) };
  const graph = refuseInvalid(`the topology ${topology}`, () =>
    graphOf(topology, input, options.defaultRobots),
  );
  const {
    inboxMax = isAntiEntropy(gossip.protocol) ? SETTINGS.inboxMax.default : PROTOCOL_INBOX_MAX,
  } = given;
  const faults = addPlans({ rules: rulesOf(given, undefined, names) }, given.faults);
  const stream = streamOf(input);
  const need = whyStreamIsNeeded(gossip.protocol);
  if (!stream && need)
    throw usageError(
      `cannot use ${subject} without ${names.publishEveryMs}: ${need}; try: ${ownCommand(mode === "real" ? "run" : "sim", "--protocol", protocol, "--publish-every", "100ms")}`,
    );
  const { isObserved } = gossip.protocol;
  if (isObserved) gossip.protocol = observedProtocol(input, gossip.protocol, stream);
  if (stream) checkStream(input, { ...gossip, stream, faults });
  else if (isObserved) checkObservedRun(input, gossip.protocol, faults);
  // Only a real run that has a winner uses the sample text.
  const hasText = hasOwnSecret(given) || (mode === "real" && !isObserved && !stream);
  const usualWords = stream ? SEVERAL_WORDS : hasWords(gossip) ? defaultWords : 1;
  const secret = secretOf(input, given.words ?? (hasText ? undefined : usualWords));
  const sources = sourcesOf(input, graph);
  const withSources = { ...input, given: { ...given, sources } };
  const copies = copiesOf(withSources, graph.robots, secret.wordCount, faults);
  return {
    ...gossip,
    ...graph,
    ...secret,
    ...(stream && { stream }),
    ...networkOf(input, { ...gossip, ...graph }),
    ...(sources && { sources }),
    copies,
    inboxMax,
    faults,
  };
}

/** Checks whether the user has given a secret. Unlike a generated one, it may be confidential. */
export function hasOwnSecret({ secret, secretFile }: SettingValues): boolean {
  return (secret ?? secretFile) !== undefined;
}

/** Gives the sources by their robots' names, as keys and printed commands have them. */
export function withoutLabels(
  given: SettingValues,
  { sources }: Pick<RunOptions, "sources">,
): SettingValues {
  return { ...given, ...(sources && { sources }) };
}

/** Returns a robot among `names`, which may include ranges, that is not one of the first `robots`. */
export function findUnknownRobot(names: readonly string[], robots: number): string | undefined {
  const known = new RobotRanges([rangeName(1, robots)]);
  return names.map((name) => known.findMissing(name)).find(Boolean);
}

/** @throws UserError (exit code 2) if a warm-up or a cool-down is given without a stream. */
function streamOf(input: UserInput): WordStream | undefined {
  const {
    publishEveryMs: everyMs,
    warmUpMs = SETTINGS.warmUpMs.default,
    coolDownMs = SETTINGS.coolDownMs.default,
  } = input.given;
  if (everyMs !== undefined) return { everyMs, warmUpMs, coolDownMs };
  const unused = findGiven(input, "warmUpMs", "coolDownMs");
  if (unused) throw usageError(`cannot use ${unused} without ${input.names.publishEveryMs}`);
  return undefined;
}

/** @throws UserError (exit code 2) if a setting or a fault would have no effect on a stream. */
function checkStream(
  input: UserInput,
  { protocol, stream, faults }: Pick<RunOptions, "protocol" | "faults"> & { stream: WordStream },
): void {
  const { given, mode, names } = input;
  const refuse = refusal(names.publishEveryMs);
  const noWinner = "a stream of words has no winner";
  refuse(findGiven(input, "quietMs", "waitForAll"), noWinner);
  const claimRule = faults.rules.find(isClaimRule);
  refuse(claimRule && `the fault ${claimRule.kind}`, noWinner);
  refuse(
    mode === "simulated" && findGiven(input, "timeoutMs"),
    `${names.coolDownMs} sets the end of the run`,
  );
  refuse(
    !protocol.promisesConvergence && findGiven(input, "deadlineMs"),
    `the protocol ${protocol.name} promises no convergence`,
  );
  const { words = SEVERAL_WORDS, faultMs = 0 } = given;
  const endMs = streamEndMs(stream, words);
  const length = `the run ends at ${formatDuration(endMs)}`;
  refuse(
    mode === "real" && endMs > DAY_MS && pluralize(words, "word"),
    `${length}, after more than a day`,
  );
  const changeMs = Math.max(lastFaultStartMs(faults), faultMs);
  refuse(
    changeMs >= endMs &&
      `a fault that ${changeMs === faultMs ? "ends" : "starts"} at ${formatDuration(changeMs)}`,
    `${length}; raise ${names.words} or ${names.coolDownMs}`,
  );
}

/** Returns a function that throws if there is a `subject`, which cannot be used with `other`. */
function refusal(other: string): (subject: string | false | undefined, reason: string) => void {
  return (subject, reason) => {
    if (subject) throw usageError(`cannot use ${subject} with ${other}: ${reason}`);
  };
}

/** Returns the name of the first of `keys` that the user has given. */
function findGiven({ given, names }: UserInput, ...keys: SettingName[]): string | undefined {
  const found = keys.find((key) => (given[key] ?? false) !== false);
  return found && names[found];
}

/**
 * Adapts a protocol with an observer to the words of its run.
 *
 * @throws UserError (exit code 2) if it cannot have those words, or its parameters do not suit a stream.
 */
function observedProtocol(
  input: UserInput,
  protocol: ProtocolChoice,
  stream: WordStream | undefined,
): ProtocolChoice {
  const { given, names } = input;
  const flag = findGiven(input, "publishEveryMs", "words", "copies", "sources", "chunkBytes");
  if (flag === undefined) return protocol;
  if (!protocol.sha256) refusal(`the protocol ${protocol.name}`)(flag, "it spreads no words");
  if (stream === undefined) return { ...protocol, spreadsWords: true };
  const refuse = refusal(names.publishEveryMs);
  const { words = SEVERAL_WORDS, gossipMs = SETTINGS.gossipMs.default } = given;
  refuse(
    "rounds" in splitParameters(given.protocol!).given && "the parameter rounds",
    `${names.coolDownMs} sets the end of the run`,
  );
  const rounds = lastObservedRound({ protocol, stream, words, gossipMs });
  const stepMin = observeEveryMin(rounds);
  refuse(
    Number(protocol.parameters["observeEvery"]) < stepMin && `the protocol ${protocol.name}`,
    `its ${formatThousands(rounds)} rounds are too many to observe; set observeEvery=${stepMin}`,
  );
  return protocolInStream(protocol);
}

/** @throws UserError (exit code 2) if a setting or a fault would have no effect on an observed run. */
function checkObservedRun(input: UserInput, protocol: ProtocolChoice, plan: FaultPlan): void {
  const { given, mode, names } = input;
  const refuse = refusal(`the protocol ${protocol.name}`);
  const noWinner = "a run with an observer has no secret and no winner";
  refuse(findGiven(input, "secret", "secretFile", "quietMs", "waitForAll"), noWinner);
  const claimRule = plan.rules.find(isClaimRule);
  if (claimRule) refuse(`the fault ${claimRule.kind}`, noWinner);
  const { gossipMs = SETTINGS.gossipMs.default, faultMs = 0 } = given;
  const rounds = lastObservedRound({ protocol, gossipMs, words: 1 });
  if (mode === "simulated")
    refuse(
      findGiven(input, "timeoutMs") ??
        (!protocol.promisesConvergence && findGiven(input, "deadlineMs")),
      `set the length of the run in rounds, as in ${roundsOption(protocol, 2 * rounds, names.protocol)}`,
    );
  const lengthMs = rounds * gossipMs;
  if (mode === "real" && lengthMs > DAY_MS)
    refuse(`rounds=${rounds}`, "the run would last longer than a day");
  const changeMs = Math.max(lastFaultStartMs(plan), faultMs);
  if (changeMs < lengthMs) return;
  refuse(
    `a fault that ${changeMs === faultMs ? "ends" : "starts"} at ${formatDuration(changeMs)}`,
    `the run ends at ${formatDuration(lengthMs)}; make it longer, as in ${roundsOption(protocol, rounds + Math.ceil(changeMs / gossipMs), names.protocol)}`,
  );
}

/** Replaces the labels among the sources. @throws UserError (exit code 2) if one is unknown. */
function sourcesOf(
  { given: { sources }, names }: UserInput,
  { labels, topology }: Pick<RunOptions, "labels" | "topology">,
): string | undefined {
  if (!labels || !namedSources(sources)) return sources;
  return labels.toRobots(sources!, (label) => {
    const meant = labels.suggest(label);
    throw usageError(
      `cannot use ${names.sources}: no robot of ${formatTopology(topology)} has the name or label ${quote(label)}; ${meant ? `did you mean ${meant}?` : `it has ${labels.describe("")}`}`,
    );
  });
}

/**
 * Returns the number of robots that start with each word.
 *
 * @throws UserError (exit code 2) if the sources, the copies and the crashes do not fit together.
 */
function copiesOf(input: UserInput, robots: number, words: number, plan: FaultPlan): number {
  const { given, names } = input;
  const { sources, seed = SETTINGS.seed.default } = given;
  const count = sources === undefined ? undefined : countSources(sources, robots, names);
  const { survivors } = refuseInvalid(
    given.crash
      ? `${names.crash} ${given.crash}`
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
  checkAtMost(names.sources, count ?? 0, pool, survivors);
  checkAtMost(names.copies, copies, count ? "sources" : pool, count ?? survivors);
  if (isStream && copies === survivors)
    throw usageError(
      `cannot measure a stream in which each of the ${pool} publishes every word: nothing would be delivered; raise ${names.robots}, or lower ${names.copies}`,
    );
  // Names still restrict the seed's choice, but a count would have no effect.
  if (copies >= copiesMin || namedSources(sources)) return copies;
  throw usageError(
    `cannot give a word to each of ${count} sources with ${pluralize(words, "word")} and ${names.copies} ${copies}: omit ${names.copies}, or raise it to ${copiesMin}`,
  );
}

function checkAtMost(name: string, value: number, limitName: string, limit: number): void {
  if (value <= limit) return;
  throw usageError(
    `${name} must not exceed the number of ${limitName}, which is ${limit}, got ${value}`,
  );
}

/** @throws UserError (exit code 2) unless `sources` is a positive count, or names distinct robots. */
export function countSources(sources: string, robots: number, names = FLAGS): number {
  const named = namedSources(sources);
  if (named === undefined && Number(sources) > 0) return Number(sources);
  if (named?.every(parseRange) && !hasOverlap(named) && !findUnknownRobot(named, robots))
    return new RobotRanges(named).length;
  throw usageError(
    `${names.sources} must be a positive count, or distinct robots from r1 to r${robots} such as r1+r5-r7, got ${quote(sources)}`,
  );
}

/** Reads or generates the secret. @throws UserError (exit code 2) if it is unreadable, empty or too large. */
function secretOf(
  { given, names }: UserInput,
  words: number | undefined,
): Pick<ResolvedSettings, "secret" | "chunkBytes" | "wordCount"> {
  if (words && given.chunkBytes) checkSecretSize(words * given.chunkBytes);
  const { secret, chunkBytes } = words
    ? { ...given, secret: concatWords(generateWords(words, given.chunkBytes)) }
    : readSecret(given);
  checkSecretSize(secret.length);
  const wordCount = words ?? splitSecret({ secret, chunkBytes }).length;
  if (wordCount <= WORDS_MAX) return { secret, chunkBytes, wordCount };
  throw usageError(
    `the secret must have at most ${WORDS_MAX} words, got ${wordCount}; increase ${names.chunkBytes} to split the secret into fewer, larger pieces`,
  );
}

function checkSecretSize(bytes: number): void {
  if (bytes > 0 && bytes <= SECRET_BYTES_MAX) return;
  throw usageError(`the secret must be 1 to ${SECRET_BYTES_MAX} bytes, got ${bytes}`);
}

function protocolOf(
  text: string,
  { given: settings, names }: UserInput,
): Pick<RunOptions, "protocol" | "protocolSource"> {
  const { name, given } = splitParameters(text);
  for (const key of SHORTHANDS) {
    if (settings[key] === undefined) continue;
    if (key in given) throw new InvalidValueError(`${names[key]} sets the same parameter again`);
    given[key] = String(settings[key]);
  }
  return readProtocol(name, given);
}

function graphOf(
  text: string,
  { given: settings, names }: UserInput,
  defaultRobots: number = SETTINGS.robots.default,
): Pick<RunOptions, "robots" | "topology" | "labels"> {
  const { robots = defaultRobots } = settings;
  const { name, given } = splitParameters(text);
  if (Object.hasOwn(TOPOLOGY_DEFAULTS, name)) {
    const key = name as GeneratedTopology["name"];
    const topology = { name: key, parameters: resolveParameters(TOPOLOGY_DEFAULTS[key], given) };
    const problem = topologyProblem(topology, robots);
    if (problem !== undefined) throw new InvalidValueError(problem);
    return { robots, topology };
  }
  if (text === SETTINGS.topology.default) return { robots };
  if (name === SETTINGS.topology.default) throw new InvalidValueError("it has no parameters");
  const { size, labels, ...list } = readEdgeList(name, given, settings.latency === FROM_EDGES);
  if (settings.robots !== undefined && robots !== size)
    throw new InvalidValueError(`it has ${size} nodes, but ${names.robots} is ${robots}`);
  return { robots: size, topology: { name: "file", file: text, ...list }, labels };
}

function networkOf(
  { given, names }: UserInput,
  { robots, topology, protocol }: Pick<RunOptions, "robots" | "topology" | "protocol">,
): Pick<RunOptions, "network"> {
  const { latency: text, mbitPerSec: rate = [] } = given;
  const rates = typeof rate === "string" ? parseBandwidths(rate) : [rate].flat();
  checkAtMost(`the number of rates in ${names.mbitPerSec}`, rates.length, "robots", robots);
  const bandwidth: NetworkSettings | undefined = rates[0]
    ? { mbitPerSec: rates[1] ? rates : rates[0] }
    : undefined;
  if (text === undefined) return { ...(bandwidth && { network: bandwidth }) };
  const latency = refuseInvalid(`${names.latency} ${text}`, () => {
    if (text !== FROM_EDGES) return parseLatencyRange(text) ?? readLatencyMatrix(text);
    if (topology?.name !== "file")
      throw new InvalidValueError(`it needs ${names.topology} with the file of an edge list`);
    if (protocol.isOverlay)
      throw new InvalidValueError(
        `the protocol ${protocol.name} builds an overlay, whose links have no weights; use a range or a matrix`,
      );
    return summarizeLatencies(topology.latenciesMs!);
  });
  return { network: { latency, ...bandwidth } };
}
