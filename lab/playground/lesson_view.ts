/**
 * Displays the current lesson step or example, and the results of its runs.
 *
 * @module
 */
import { describeAnswer } from "../../lib/gossip/answer.ts";
import { capitalize, pluralize } from "../../lib/format.ts";
import { describeDeliveries, describeNoWordSent } from "../../lib/gossip/deliveries.ts";
import { describeDeclaredSizes, type GossipResult } from "../../lib/gossip/result.ts";
import type { RunObservation } from "../../lib/gossip/observation.ts";
import { CurveSketch } from "../../results/curve_sketch.ts";
import { type Html, html } from "../../ui/web/html.ts";
import { coverageByAgeChart, observationCharts } from "../../results/observation_charts.ts";
import {
  describeCoverage,
  describeDieOut,
  describeReading,
} from "../../lib/gossip/measurements.ts";
import { element, find } from "../../ui/web/client/dom.ts";
import { convergedAtS, type Panel } from "../../ui/web/client/player.ts";
import type { SimulatedRun } from "./simulator.ts";
import { EXAMPLES } from "./examples.ts";
import { withoutFlagAdvice } from "./flag_advice.ts";
import { EDITING, isPreset, LESSON } from "./lesson.ts";
import { ROUND_S, type Settings } from "./settings.ts";

export type PlayedRun = Panel & Pick<SimulatedRun, "outcome" | "knownWords">;

export function showLesson(settings: Settings): void {
  const { lesson } = settings;
  const isInLesson = lesson > 0;
  const { title, text } =
    LESSON[lesson - 1] ?? (settings.isEditing ? EDITING : exampleText(settings));
  find("main").classList.toggle("in-lesson", isInLesson);
  find("#step-number").textContent = isInLesson
    ? `The hearsay lesson, step ${lesson} of ${LESSON.length}`
    : "The hearsay playground";
  find("#step-title").textContent = title;
  find("#step-text").textContent = text;
  find("#step-next").textContent = isInLesson ? "Next" : "Start the lesson";
  find("#step-back").hidden = lesson <= 1;
  find("#step-play").hidden = !isInLesson;
  find("#step-skip").hidden = lesson !== 1;
  find("#step-changed span").textContent = isInLesson
    ? "This step describes the original settings."
    : "The settings differ from the example's.";
  find("#step-changed").hidden = settings.isEditing || isPreset(settings);
}

/**
 * Shows the results that playback has reached. Outside the lesson, shows all of them at once. The
 * step's conclusion follows the last result, unless the user has changed the step's settings.
 */
export function showResults(settings: Settings, results: readonly PlayedRun[], atS: number): void {
  const step = LESSON[settings.lesson - 1];
  const reached = results.filter(
    ({ run }) => step === undefined || atS >= (run.metadata.gossip ? convergedAtS(run) : run.endS),
  );
  const spans = reached.map(resultElement);
  if (
    step !== undefined &&
    isPreset(settings) &&
    reached.length === results.length &&
    spans.length > 0
  )
    spans.push(element("span", step.conclusion, "conclusion"));
  const target = find("#result");
  // This runs on every frame, and screen readers announce each replacement.
  if (target.textContent !== spans.map((span) => span.textContent).join(""))
    target.replaceChildren(...spans);
}

/** Draws the curves of runs with an observer or a stream, over those of the previous runs. */
export function showCurves(runs: readonly PlayedRun[], previous: readonly GossipResult[]): void {
  const charts = runs.map((run, i) => curvesOf(run, previous[i]));
  // The template escapes the names and notes that a draft returns.
  find("#curves").innerHTML = html`${charts}`.text;
  if (document.querySelector("#curves .previous"))
    find("#curves").prepend(element("p", "The dashed curve is the previous run.", "hint"));
}

/** Returns the time at which a step has its result: the end of the round in which all runs converge. */
export function resultAtS({ lesson }: Settings, results: readonly PlayedRun[]): number {
  if (lesson === 0 || !results[0]!.run.metadata.gossip) return Infinity;
  return Math.ceil(Math.max(...results.map(({ run }) => convergedAtS(run))) / ROUND_S) * ROUND_S;
}

function exampleText(settings: Settings): typeof EDITING {
  const { title, text, watch, suggestion } = EXAMPLES[settings.protocol]!;
  const sentences = isPreset(settings) ? [text, watch, suggestion] : [text, suggestion];
  return { title, text: sentences.join(" ") };
}

/** Draws the observer's numbers. Those that never had a value are only named. */
function observedCurves(observation: RunObservation, previous?: RunObservation): Html {
  const { curve, notes } = observation;
  const empty = observation.names.filter((name) => !curve.some(({ values }) => name in values));
  const names = observation.names.filter((name) => !empty.includes(name));
  const charts = observationCharts(
    new CurveSketch({ ...observation, names }),
    notes.map(withoutFlagAdvice),
    previous && new CurveSketch(previous),
  );
  return html`${charts}
  ${empty.length > 0 && html`<p class="hint">Not measured in this run: ${empty.join(", ")}.</p>`}`;
}

function curvesOf({ name, run, outcome }: PlayedRun, previous?: GossipResult): Html | undefined {
  const { observation, measurements, deliveries, payloadMessages } = outcome.result!;
  const observed = observation && observedCurves(observation, previous?.observation);
  if (observed && measurements)
    return html`${observed}
      <p class="hint">
        Coverage: ${describeCoverage(measurements, run.metadata.nodes.length).join(", ")}.
      </p>`;
  if (!deliveries) return observed;
  const sentences = describeDeliveries(deliveries).map(
    ([label, text]) => `${capitalize(label)}: ${withoutFlagAdvice(text)}. `,
  );
  const sizes = describeDeclaredSizes(outcome.result!);
  const noWordSent = describeNoWordSent(deliveries, payloadMessages);
  return html`${observed}
    <p class="hint">
      <strong>${name}</strong> ${sentences} ${sizes && `Sizes were ${sizes}.`}
      ${noWordSent && `Note: ${noWordSent}.`}
    </p>
    <div class="curves">
      ${coverageByAgeChart(deliveries.coverageMs, previous?.deliveries?.coverageMs)}
    </div>`;
}

/** Describes how a run ends. `name` is empty unless several runs are compared. */
function resultElement({ name, run, outcome }: PlayedRun): HTMLElement {
  const { rounds, virtualMs, result, violations } = outcome;
  if (violations[0])
    return element("span", `Violation: ${withoutFlagAdvice(violations[0].what)}.`, "failed");
  if (result?.observation ?? result?.deliveries) {
    const answer = withoutFlagAdvice(describeAnswer(result, run.robots.count));
    const text = name === "" ? answer : `${name}: ${answer}`;
    return element("span", `${text}.`, result.ending.kind === "measured" ? "" : "failed");
  }
  // Convergence describes a run with any of these endings. A new one may need its own sentence.
  result?.ending.kind satisfies
    | "won"
    | "measured"
    | "died-out"
    | "timed-out"
    | "stopped"
    | "failed"
    | undefined;
  const diedOut = result?.diedOut;
  if (diedOut)
    return element(
      "span",
      `The ${describeDieOut(diedOut, run.robots.count, result.measurements?.survivors)}.`,
      "failed",
    );
  const subject = name === "" ? "This run" : `${name}:`;
  if (rounds !== undefined && result?.measurements?.hasTicks === false)
    return element(
      "span",
      `${subject} converges ${describeReading(result.measurements.all, result.measurements)}.`,
    );
  if (rounds !== undefined)
    return element(
      "span",
      `${subject} converges in ${pluralize(Math.round(100 * rounds) / 100, "round")}.`,
    );
  // A run with a fault that never ends may have converged before the fault began.
  const { robots } = run;
  const firstS = robots.sharesAtS[robots.shares.indexOf(1)];
  const limit = pluralize(Math.round(virtualMs / 1000 / ROUND_S), "round");
  const text =
    firstS === undefined
      ? `does not converge within ${limit}.`
      : `converges in ${pluralize(Math.ceil(firstS / ROUND_S), "round")}, but a later fault undoes that.`;
  return element("span", `${subject} ${text}`, "failed");
}
