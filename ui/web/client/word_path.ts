/**
 * Explains in sentences how a word reached a robot, and what delayed it. Does not use the DOM.
 *
 * @module
 */
import { formatList, formatThousands, pluralize } from "../../../lib/format.ts";
import { describeOutcome, isLost } from "./delivery_outcome.ts";
import type { Delivery } from "./delivery_table.ts";
import { isUp } from "./robots.ts";
import { carriesWords, hasNamedMessages, unitOf } from "./run.ts";
import { pathTo, type WordHolder, type WordSpread } from "./word_spread.ts";

export interface PathStep {
  /** The time of the step, if it was reported. */
  readonly atS: number | undefined;
  /** `lost` is a dropped message that carried the word, and `missed` one that could have led to it. */
  readonly kind: "learned" | "wait" | "lost" | "missed" | "note";
  readonly text: string;
}

export interface PathExplanation {
  readonly title: string;
  readonly summary: string;
  readonly steps: readonly PathStep[];
}

/** Explains each time that a robot got the word, and why it lacked the word at the end, if it did. */
export function explainPaths(spread: WordSpread, robot: string): PathExplanation[] {
  const holders = spread.holdersOf(robot);
  const explanations = holders.map((holder) => explainPath(spread, holder));
  const crashS = spread.crashS(robot);
  if (crashS < Infinity) {
    const title = `${robot} crashed for good at ${formatMs(crashS)}`;
    return [...explanations, { title, summary: "", steps: [] }];
  }
  const last = holders.at(-1);
  const sinceS = last === undefined ? spread.publishedS : spread.endOf(last);
  if (sinceS === Infinity) return explanations;
  const word = `${unitOf(spread.run.metadata)} ${spread.word}`;
  const verb = spread.run.metadata.isReported ? "report learning" : "learn";
  const title = `${robot} did not ${verb} ${word}${last === undefined ? "" : " again"}`;
  const summary = last === undefined ? "" : "It forgot what it had learned when it went down.";
  const steps = obstacles(spread, robot, sinceS, Infinity).sort((a, b) => a.atS! - b.atS!);
  return [...explanations, { title, summary, steps }];
}

/** Formats seconds as whole milliseconds, so that the steps of a path can be compared. */
export function formatMs(seconds: number): string {
  return `${formatThousands(Math.max(0, Math.round(seconds * 1000)))} ms`;
}

/** Names a holder, with its generation if it has restarted. */
export function holderName({ robot, generation }: WordHolder): string {
  return generation > 1 ? `${robot} (start ${generation})` : robot;
}

function explainPath(spread: WordSpread, holder: WordHolder): PathExplanation {
  const { metadata, robots } = spread.run;
  const word = `${unitOf(metadata)} ${spread.word}`;
  const name = holderName(holder);
  const { atS, parent } = holder;
  const path = pathTo(holder);
  const steps = path.flatMap((each) => stepsTo(spread, each));
  steps.sort((a, b) => (a.atS ?? -1) - (b.atS ?? -1));
  if (atS === undefined) return { title: `How ${name} got ${word} is unknown`, summary: "", steps };
  if (parent === undefined)
    return {
      title: `${name} ${holder.isPublisher ? "published" : "started with"} ${word}`,
      summary: "",
      steps,
    };
  const earlier = metadata.nodes.filter(
    (robot) => robot !== holder.robot && spread.had(robot, atS),
  );
  const count = (kind: PathStep["kind"]): number =>
    steps.filter((step) => step.kind === kind).length;
  const round = formatThousands(robots.roundsAt(atS), 1);
  const sentences = [
    `${name} got ${word} at ${formatMs(atS)} (round ${round}), when ${pluralize(earlier.length, "other robot")} had it.`,
    ...describeFaults(spread, path, atS),
    ...describeDelays(spread, path),
    // Only in anti-entropy is every message known to be part of an exchange that can bring the word.
    ...(hasNamedMessages(metadata) ? [] : describeUninformedPeers(spread, holder)),
    ...(count("lost") > 0
      ? [
          `The network lost ${pluralize(count("lost"), "message")} that carried it to robots on this path.`,
        ]
      : []),
    ...(count("missed") > 0 && !hasNamedMessages(metadata)
      ? [
          `${count("lost") > 0 ? "Other losses" : "Losses"} cut short ${pluralize(count("missed"), "exchange")} with robots that had it.`,
        ]
      : []),
  ];
  const names = [...(path[0]!.atS === undefined ? ["?"] : []), ...path.map(holderName)];
  return { title: `Path: ${names.join(" › ")}`, summary: sentences.join(" "), steps };
}

/** Names the restarts and late starts on a path, and the partitions that preceded its end. */
function describeFaults(spread: WordSpread, path: readonly WordHolder[], endS: number): string[] {
  const starts = path.flatMap(({ robot, generation }) => {
    const atS = spread.startsOf(robot).find((start) => start.generation === generation)?.atS;
    return atS && atS >= spread.publishedS
      ? [`${robot} ${generation > 1 ? "restarted" : "started only"} at ${formatMs(atS)}.`]
      : [];
  });
  const partitions = spread.run.metadata.faults
    .filter(({ kind, fromS, toS }) => kind === "cut" && fromS < endS && toS > (path[0]!.atS ?? 0))
    .map(
      ({ fromS, toS }) => `A partition was in effect from ${formatMs(fromS)} to ${formatMs(toS)}.`,
    );
  return [...starts, ...partitions];
}

/** Splits the duration of a path into waiting and travel, if all of its times are known. */
function describeDelays(spread: WordSpread, [root, ...hops]: readonly WordHolder[]): string[] {
  if (root!.atS === undefined || hops.some(({ sentS }) => sentS === undefined)) return [];
  const waitsS = hops.map(({ sentS, parent }) => sentS! - parent!.atS!);
  const waitS = waitsS.reduce((sum, each) => sum + each);
  const travelS = hops.at(-1)!.atS! - root!.atS - waitS;
  const slowest = hops[waitsS.indexOf(Math.max(...waitsS))]!.parent!.robot;
  const where = hops.length > 1 ? `, longest at ${slowest},` : ` at ${slowest}`;
  const hasWaited = formatMs(waitS) !== formatMs(0);
  return [
    `The ${unitOf(spread.run.metadata)} waited ${formatMs(waitS)}${hasWaited ? where : ""} and traveled for ${formatMs(travelS)}${describeInboxWaits(spread, hops)}.`,
  ];
}

/** Returns a clause that names the recipients that were not running while the word was on its way. */
function describeInboxWaits(spread: WordSpread, hops: readonly WordHolder[]): string {
  const absent = hops
    .filter(({ robot, sentS, atS }) => outages(spread, robot, sentS!, atS!).length > 0)
    .map(({ robot }) => robot);
  return absent.length === 0
    ? ""
    : `, which includes waiting until ${formatList(absent)} could read it`;
}

/** Names the robots that a holder reached while it waited, but that could not give it the word. */
function describeUninformedPeers(
  spread: WordSpread,
  { robot, generation, atS = 0 }: WordHolder,
): string[] {
  const { messages, metadata, robots } = spread.run;
  const startS =
    spread.startsOf(robot).find((start) => start.generation === generation)?.atS ?? atS;
  const peers = new Set(
    receivedFrom(spread, robot, Math.max(startS, spread.publishedS), atS)
      .filter(({ message, toS }) => !spread.had(messages.to(message), toS))
      .map(({ message }) => messages.to(message)),
  );
  // A process that was killed may have known more than it reported.
  if (metadata.isReported)
    for (const outage of robots.outages) peers.delete(metadata.nodes[outage.robot]!);
  return peers.size === 0
    ? []
    : [`${robot} contacted ${formatList([...peers])}, which did not have it yet.`];
}

/** Returns the messages from `robot` that arrived between two times, in order of arrival. */
function receivedFrom(
  { run: { messages } }: WordSpread,
  robot: string,
  fromS: number,
  toS: number,
): Delivery[] {
  return messages.deliveries
    .list(fromS, toS)
    .filter(
      (each) =>
        each.outcome === "received" && each.toS <= toS && messages.from(each.message) === robot,
    );
}

/** Returns the steps by which the word came to `holder` from its parent, or from its share. */
function stepsTo(spread: WordSpread, holder: WordHolder): PathStep[] {
  const { robot, atS, sentS, parent } = holder;
  const unreported = (each: WordHolder, what: string): string =>
    spread.endOf(each) === Infinity
      ? `The report has no record of ${what}.`
      : `The report has no record of ${what}: ${each.robot} went down, and a killed process loses the events that it has not reported yet.`;
  if (atS === undefined)
    return [{ atS, kind: "note", text: unreported(holder, `how ${robot} got it`) }];
  if (parent === undefined) {
    const origin = holder.isPublisher ? "published it" : "started with it in its share";
    return [{ atS, kind: "learned", text: `${holderName(holder)} ${origin}.` }];
  }
  const previous = spread.holdersOf(robot).findLast((each) => each.generation < holder.generation);
  const steps = obstacles(
    spread,
    robot,
    previous ? spread.endOf(previous) : spread.publishedS,
    atS,
    holder,
  );
  const learned = `${robot} learned it from ${parent.robot}`;
  if (sentS === undefined) {
    const text = `${learned}. ${unreported(parent, "when it was sent")}`;
    return [...steps, { atS, kind: "learned", text }];
  }
  return [
    ...steps,
    ...outages(spread, parent.robot, parent.atS ?? sentS, sentS),
    { atS: Math.min(sentS, atS), kind: "wait", text: describeWait(spread, parent, robot, sentS) },
    {
      atS,
      kind: "learned",
      text: `${learned}, after ${formatMs(atS - sentS)} in transit${describeInboxWaits(spread, [holder])}.`,
    },
  ];
}

function describeWait(
  spread: WordSpread,
  { robot, atS }: WordHolder,
  to: string,
  sentS: number,
): string {
  if (atS === undefined) return `${robot} sent it to ${to}.`;
  const { messages } = spread.run;
  const peers = new Set(
    receivedFrom(spread, robot, atS, sentS).map(({ message }) => messages.to(message)),
  );
  peers.delete(to);
  const meanwhile =
    peers.size > 0 ? ` Meanwhile, ${robot} talked to ${formatList([...peers])}.` : "";
  const request = receivedFrom(spread, to, atS, sentS).findLast(
    ({ message }) => messages.to(message) === robot,
  );
  const asked = request
    ? ` During the wait, a message from ${to} arrived after ${formatMs(request.toS - request.fromS)} in transit.`
    : "";
  return `${robot} sent it to ${to} after a wait of ${formatMs(sentS - atS)}.${meanwhile}${asked}`;
}

/** Lists what kept the word from `robot` between two times. */
function obstacles(
  spread: WordSpread,
  robot: string,
  fromS: number,
  toS: number,
  holder?: WordHolder,
): PathStep[] {
  const { messages } = spread.run;
  const steps = outages(spread, robot, fromS, toS);
  for (const delivery of messages.deliveries.list(fromS, toS)) {
    const isOnPath =
      delivery.fromS === holder?.sentS && messages.from(delivery.message) === holder.parent?.robot;
    if (isOnPath || delivery.isCopy || delivery.fromS >= toS) continue;
    const step = describeFailure(spread, robot, delivery, toS, holder?.sentS);
    if (step !== undefined) steps.push({ atS: delivery.fromS, ...step });
  }
  return steps;
}

/**
 * Describes a delivery if it could have brought the word to `robot` before `learnedS`.
 *
 * @param sentS When the message that did bring it was sent.
 */
function describeFailure(
  spread: WordSpread,
  robot: string,
  { message, outcome, fromS, toS }: Delivery,
  learnedS: number,
  sentS = Infinity,
): Omit<PathStep, "atS"> | undefined {
  const { messages, metadata, robots } = spread.run;
  const from = messages.from(message);
  const to = messages.to(message);
  if (to !== robot && from !== robot) return undefined;
  const fate = describeOutcome(outcome);
  if (to === robot && spread.isIn(message)) {
    const sent = `${from} sent it to ${to}`;
    if (isLost(outcome)) return { kind: "lost", text: `${sent}, but the message was ${fate}.` };
    if (fromS > sentS) return undefined;
    if (outcome !== "received") return { kind: "note", text: `${sent}: ${fate}.` };
    if (toS < learnedS) return undefined;
    return {
      kind: "note",
      text: `${sent}, but the message arrived only at ${formatMs(toS)}.`,
    };
  }
  const peer = to === robot ? from : to;
  if (!isLost(outcome) || !spread.had(peer, fromS)) return undefined;
  if (!isUp(robots.at(metadata.nodes.indexOf(robot), fromS))) return undefined;
  // The events of a real run do not always list the words of a message.
  const isOpaque =
    to === robot && carriesWords(spread.run, message) && messages.wordsOf(message) === undefined;
  const content = isOpaque
    ? "Its content was not recorded"
    : `It did not carry the ${unitOf(metadata)}`;
  const name = hasNamedMessages(metadata) ? ` named ${messages.typeOf(message)}` : "";
  return {
    kind: "missed",
    text: `A message${name} from ${from} to ${to} was ${fate}. ${content}, but ${peer} had it.`,
  };
}

/** Lists the times between `fromS` and `toS` at which a robot was not running. */
function outages(spread: WordSpread, robot: string, fromS: number, toS: number): PathStep[] {
  const { robots, metadata } = spread.run;
  const steps = robots.outages
    .filter((each) => metadata.nodes[each.robot] === robot && each.toS > fromS && each.fromS < toS)
    .map((outage): PathStep => {
      const until = outage.toS === Infinity ? "the end" : formatMs(outage.toS);
      return {
        atS: outage.fromS,
        kind: "note",
        text: `${robot} was ${outage.condition} until ${until}.`,
      };
    });
  for (const { atS, generation } of spread.startsOf(robot)) {
    const text =
      generation > 1
        ? `${robot} restarted, and had forgotten what it had learned.`
        : `${robot} started late.`;
    if (atS > fromS && atS <= toS) steps.push({ atS, kind: "note", text });
  }
  return steps;
}
