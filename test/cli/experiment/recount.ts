/**
 * Recomputes a row of an experiment from a JSON trace, by the definitions in the documentation.
 * This module imports nothing, so that it cannot share a mistake with the product.
 *
 * @module
 */

/** The settings of a run, which a trace does not repeat. */
export interface RecountSettings {
  readonly robots: number;
  readonly words: number;
  readonly targetCoverage: number;
  readonly promisesConvergence: boolean;
  readonly hasTicks: boolean;
  /** Pairs of zero-based robots. */
  readonly edges: readonly (readonly [number, number])[];
}

/** Returns each measured column of a run that did not time out. An empty cell is `undefined`. */
export function recount(
  trace: string,
  settings: RecountSettings,
): Record<string, string | number | undefined> {
  const { robots, words, targetCoverage, promisesConvergence } = settings;
  const { all, survivors, steps } = readSurvivors(trace, robots);
  const { history, everKnown, everComplete } = replay(steps, words);
  const at = (coverage: number) =>
    history.find(({ holders }) => holders / survivors.size >= coverage);
  const perSurvivor = (count: number | undefined) =>
    count && Math.round((1000 * count) / survivors.size) / 1000;

  const roundsOf = (ticks: number | undefined) =>
    settings.hasTicks ? perSurvivor(ticks) : undefined;

  const target = at(targetCoverage);
  const costs = promisesConvergence ? target : history.at(-1);
  const lastCoverage = promisesConvergence && target ? targetCoverage : 1;
  const ifFinished = (value: number) => (lastCoverage === 1 ? value : undefined);
  const deliveries = [...everKnown.values()].reduce((sum, known) => sum + known.size, 0);
  // This assumes that no survivor of a split graph forgets words in a restart.
  const wordsOf = (robot: number) => [...everKnown.get(robot)!].sort((a, b) => a - b).join();
  const isDisconnected =
    everComplete.size < survivors.size &&
    settings.edges
      .filter((edge) => edge.every((robot) => survivors.has(robot)))
      .every(([a, b]) => wordsOf(a) === wordsOf(b));
  const milestones = [50, 90, 99].flatMap((percentage) => {
    const totals = percentage / 100 <= lastCoverage ? at(percentage / 100) : undefined;
    return [
      [`p${percentage}_rounds`, roundsOf(totals?.ticks)],
      [`p${percentage}_time_ms`, totals?.timeMs],
    ] as const;
  });
  return {
    ...declaredSizesOf(all),
    status: target ? "converged" : isDisconnected ? "disconnected" : "died-out",
    survivors: survivors.size,
    cost_period: promisesConvergence ? "to-converge" : "total",
    rounds: roundsOf(target?.ticks),
    time_ms: target?.timeMs,
    messages_per_robot: perSurvivor(costs?.messages),
    bytes_per_robot: perSurvivor(costs?.bytes),
    redundant_words_per_robot: perSurvivor(costs?.redundant),
    traffic: perSurvivor(costs?.payloads),
    busiest_robot_messages: costs?.messagesMax,
    busiest_robot_bytes: costs?.bytesMax,
    residue: ifFinished(1 - everComplete.size / survivors.size),
    delivered: ifFinished(deliveries / words / survivors.size),
    reached_all: ifFinished(Number(everComplete.size === survivors.size)),
    ...Object.fromEntries(milestones),
  };
}

/** Returns each measured column of an observed run, except for its status. */
export function recountObserved(trace: string, robots: number): Record<string, string | number> {
  const { all, survivors, steps } = readSurvivors(trace, robots);
  const last = all.findLast(({ kind }) => kind === "observed")!;
  const totals = replay(
    steps.filter(({ atMs }) => atMs < last.atMs),
    1,
  ).history.at(-1)!;
  const perSurvivor = (count: number) => Math.round((1000 * count) / survivors.size) / 1000;
  return {
    ...last.values,
    ...declaredSizesOf(all),
    missing_reports: 0,
    survivors: survivors.size,
    rounds: perSurvivor(totals.ticks),
    time_ms: last.atMs,
    messages_per_robot: perSurvivor(totals.messages),
    bytes_per_robot: perSurvivor(totals.bytes),
    busiest_robot_messages: totals.messagesMax,
    busiest_robot_bytes: totals.bytesMax,
  };
}

/** Returns the columns that words from time zero add to those of {@linkcode recountObserved}. */
export function recountObservedSpread(
  trace: string,
  settings: Pick<RecountSettings, "robots" | "words" | "hasTicks">,
): Record<string, string | number | undefined> {
  const {
    status: _,
    cost_period: __,
    rounds,
    time_ms,
    ...columns
  } = recount(trace, {
    ...settings,
    targetCoverage: 1,
    promisesConvergence: false,
    edges: [],
  });
  return { ...columns, p100_rounds: rounds, p100_time_ms: time_ms };
}

/** Returns the fraction of the possible deliveries that the robots from index `first` on have had. */
export function recountDeliveredFrom(
  trace: string,
  { robots, words }: Pick<RecountSettings, "robots" | "words">,
  first: number,
): number {
  const { survivors, steps } = readSurvivors(trace, robots);
  const isCounted = (robot: number) => robot >= first;
  const own = [...publishersOf(trace)].filter((key) => isCounted(parseInt(key)));
  const had = new Set(own);
  for (const { kind, robot, update = [] } of steps)
    if (kind === "received" && isCounted(robot))
      for (const word of update) had.add(`${robot} ${word}`);
  return (had.size - own.length) / ([...survivors].filter(isCounted).length * words - own.length);
}

/**
 * Returns each measured column of a stream, whose word `i` is due at `warmUpMs + i * everyMs`.
 *
 * @param gossip A trace does not show whether the robots were idle at the end, so the caller says so.
 */
export function recountStream(
  trace: string,
  settings: Readonly<Record<"robots" | "words" | "everyMs" | "warmUpMs" | "coolDownMs", number>>,
  publishers: ReadonlySet<string>,
  gossip: { isCutOff: boolean; promisesConvergence: boolean; upkeep: readonly string[] },
): Record<string, string | number | undefined> {
  const { robots, words, everyMs, warmUpMs } = settings;
  const { all, survivors, steps } = readSurvivors(trace, robots);
  const lastWordMs = warmUpMs + (words - 1) * everyMs;
  const endMs =
    all.findLast(({ kind }) => kind === "observed")?.atMs ?? lastWordMs + settings.coolDownMs;
  const coolDownMs = endMs - lastWordMs;
  const latenciesMs = new Map<string, number>();
  for (const robot of survivors)
    for (let word = 0; word < words; word++)
      if (!publishers.has(`${robot} ${word}`)) latenciesMs.set(`${robot} ${word}`, Infinity);
  const isMeasured = ({ atMs }: Step) => atMs >= warmUpMs && atMs <= endMs;
  let lastDeliveryMs = 0;
  for (const { kind, atMs, robot, update = [] } of steps.filter(isMeasured)) {
    for (const word of kind === "received" ? update : []) {
      if (latenciesMs.get(`${robot} ${word}`) !== Infinity) continue;
      latenciesMs.set(`${robot} ${word}`, atMs - warmUpMs - word * everyMs);
      lastDeliveryMs = atMs;
    }
  }
  const lastGossip = all.findLast(
    (step) =>
      isMeasured(step) &&
      ["sent", "received"].includes(step.kind) &&
      !gossip.upkeep.includes(step.name!),
  );
  const stoppedAtMs = gossip.promisesConvergence ? lastDeliveryMs : lastGossip!.atMs;
  const untilMs = roundUp(stoppedAtMs);
  let copies = 0;
  let sentBytes = 0;
  for (const { kind, atMs, update = [], bytes } of steps.filter(isMeasured)) {
    if (atMs <= untilMs && kind === "sent") sentBytes += bytes!;
    if (atMs <= untilMs && kind === "received") copies += update.length;
  }
  const sorted = Float64Array.from(latenciesMs.values()).sort();
  const count = sorted.filter(Number.isFinite).length;
  const mayDeliverMore = gossip.isCutOff && count < sorted.length;
  const percentile = (percent: number) => {
    const latencyMs = sorted.find((_, i) => 100 * (i + 1) >= percent * sorted.length)!;
    if (mayDeliverMore && latencyMs > coolDownMs) return coolDownMs;
    return latencyMs === Infinity ? "Inf" : round(latencyMs);
  };
  return {
    ...declaredSizesOf(all.filter(({ atMs }) => atMs <= endMs)),
    status: "measured",
    survivors: survivors.size,
    delivered: count / sorted.length,
    p50_latency_ms: percentile(50),
    p99_latency_ms: percentile(99),
    duplicates_per_delivery: count ? round((copies - count) / count) : undefined,
    bytes_per_delivery: count ? round(sentBytes / count) : undefined,
  };
}

/** Returns `"<robot> <word>"` for each publication in a trace. */
export function publishersOf(trace: string): Set<string> {
  const publications = readSurvivors(trace, 0).all.filter(({ kind }) => kind === "published");
  return new Set(publications.map(({ robot, word }) => `${robot} ${word}`));
}

/** Returns the column `declared_sizes`, which only runs with such messages have. */
function declaredSizesOf(steps: readonly Step[]): { declared_sizes?: string } {
  const flags = steps.filter(({ kind }) => kind === "sent").map((step) => step.isSizeDeclared);
  return flags.includes(true) ? { declared_sizes: flags.includes(undefined) ? "some" : "all" } : {};
}

function round(value: number): number {
  return Math.round(1000 * value) / 1000;
}

function readSurvivors(trace: string, robots: number) {
  const all = trace
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line) as Omit<Step, "robot"> & { robot?: string })
    .map((step): Step => ({ ...step, robot: Number(step.robot?.slice(1)) - 1 }));
  const survivors = new Set(Array.from({ length: robots }, (_, robot) => robot));
  for (const { kind, robot } of all) if (kind === "crash-stopped") survivors.delete(robot);
  // This also drops the last line, which has the product's own result.
  return { all, survivors, steps: all.filter(({ robot }) => survivors.has(robot)) };
}

interface Step {
  readonly kind: string;
  readonly atMs: number;
  readonly robot: number;
  readonly knows?: readonly number[];
  readonly update?: readonly number[];
  readonly name?: string;
  readonly word?: number;
  readonly bytes?: number;
  readonly isSizeDeclared?: true;
  readonly values?: Readonly<Record<string, number>>;
}

/**
 * Adds up the steps, and keeps the totals at the end of each millisecond. A robot's words follow from
 * its share and its received messages, not from what the trace says that it has learned.
 */
function replay(steps: readonly Step[], words: number) {
  const known = new Map<number, Set<number>>();
  const everKnown = new Map<number, Set<number>>();
  const complete = new Set<number>();
  const everComplete = new Set<number>();
  const totals = { ticks: 0, messages: 0, bytes: 0, payloads: 0, redundant: 0 };
  const messagesOf = new Map<number, number>();
  const bytesOf = new Map<number, number>();
  const learn = (robot: number, indexes: readonly number[]): void => {
    for (const map of [known, everKnown])
      map.set(robot, new Set([...(map.get(robot) ?? []), ...indexes]));
    if (known.get(robot)!.size < words) return;
    complete.add(robot);
    everComplete.add(robot);
  };
  const apply = ({ kind, robot, knows = [], update = [], bytes }: Step): void => {
    if (kind === "generation-started") learn(robot, knows);
    else if (kind === "ticked") totals.ticks += 1;
    else if (kind === "generation-ended") {
      known.delete(robot);
      complete.delete(robot);
    } else if (kind === "sent") {
      totals.messages += 1;
      totals.bytes += bytes!;
      messagesOf.set(robot, (messagesOf.get(robot) ?? 0) + 1);
      bytesOf.set(robot, (bytesOf.get(robot) ?? 0) + bytes!);
      totals.payloads += Number(update.length > 0);
    } else if (kind === "received") {
      totals.redundant += update.filter((word) => known.get(robot)!.has(word)).length;
      learn(robot, update);
    }
  };
  const history = Array.from(
    Map.groupBy(steps, ({ atMs }) => roundUp(atMs)),
    ([timeMs, group]) => {
      for (const step of group) apply(step);
      const messagesMax = Math.max(0, ...messagesOf.values());
      const bytesMax = Math.max(0, ...bytesOf.values());
      return { ...totals, messagesMax, bytesMax, timeMs, holders: complete.size };
    },
  );
  return { history, everKnown, everComplete };
}

/** Rounds a time up to the millisecond, or to four digits after ten seconds. */
function roundUp(timeMs: number): number {
  const unitMs = 10 ** Math.max(0, Math.ceil(Math.log10(timeMs)) - 4);
  return Math.ceil(timeMs / unitMs) * unitMs;
}
