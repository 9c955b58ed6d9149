/**
 * Displays the current lesson step or example, and the results of its runs.
 *
 * @module
 */
import type { GossipResult } from "../../lib/gossip/result.ts";
import type { RunObservation } from "../../lib/gossip/observation.ts";
import { CurveSketch } from "../../results/curve_sketch.ts";
import { type Html, html } from "../../ui/web/html.ts";
import {
  coverageByAgeChart,
  observationCharts,
  rowElements,
} from "../../results/observation_charts.ts";
import { element, find } from "../../ui/web/client/dom.ts";
import { convergedAtS, type Panel } from "../../ui/web/client/player.ts";
import type { SimulatedRun } from "./record_runs.ts";
import { EXAMPLES } from "./examples.ts";
import { EDITING, isPreset, LESSON } from "./lesson.ts";
import { ROUND_S, type Settings } from "./settings.ts";

export type PlayedRun = Panel & Omit<SimulatedRun, "metadata" | "blocks">;

export function showLesson(settings: Settings): void {
  const { lesson } = settings;
  const isInLesson = lesson > 0;
  const { title, text } = explanationOf(settings);
  find("main").classList.toggle("in-lesson", isInLesson);
  find("#step-number").textContent = `The hearsay lesson, step ${lesson} of ${LESSON.length}`;
  find("#step-number").hidden = !isInLesson;
  // The browser's list of previous pages shows this.
  document.title = `${title} · hearsay`;
  find("#step-title").textContent = title;
  // Screen readers announce each replacement.
  if (find("#step-text").textContent !== text) find("#step-text").textContent = text;
  find("#step-next").textContent = isInLesson ? "Next" : "Start the lesson";
  find("#step-back").hidden = lesson <= 1;
  find("#step-play").hidden = !isInLesson;
  find("#step-skip").hidden = lesson !== 1;
  find("#step-changed span").textContent = isInLesson
    ? "The settings differ from this step's."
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

function explanationOf(settings: Settings): typeof EDITING {
  const step = LESSON[settings.lesson - 1];
  if (step !== undefined) return { title: step.title, text: step.text(settings) };
  if (settings.isEditing) return EDITING;
  const { title, text, watch, suggestion } = EXAMPLES[settings.protocol]!;
  const sentences = isPreset(settings) ? [text, watch, suggestion] : [text, suggestion];
  return { title, text: sentences.join(" ") };
}

/** Draws the observer's numbers. Those that never had a value are only named. */
function observedCurves(observation: RunObservation, previous?: RunObservation): Html {
  const { curve } = observation;
  const empty = observation.names.filter((name) => !curve.some(({ values }) => name in values));
  const names = observation.names.filter((name) => !empty.includes(name));
  const charts = observationCharts(
    new CurveSketch({ ...observation, names }),
    previous && new CurveSketch(previous),
  );
  return html`${charts}
  ${empty.length > 0 && html`<p class="hint">Not measured in this run: ${empty.join(", ")}.</p>`}`;
}

function curvesOf({ name, outcome, rows, caveats }: PlayedRun, previous?: GossipResult): Html {
  const { observation, deliveries } = outcome.result!;
  // The warnings are above the player.
  const notes = caveats.filter(([label]) => label !== "warning");
  const sentences = rowElements([...rows, ...notes]);
  const ages =
    deliveries && coverageByAgeChart(deliveries.coverageMs, previous?.deliveries?.coverageMs);
  return html`${observation && observedCurves(observation, previous?.observation)}${ages ? html`<div class="curves">${ages}</div>` : ""}${sentences.length > 0 && html`<div class="hint"><strong>${name}</strong>${sentences}</div>`}`;
}

/** Shows the answer of a run. `name` is empty unless several runs are compared. */
function resultElement({ name, verdict: { status, answer } }: PlayedRun): HTMLElement {
  return element("span", `${name && `${name}: `}${answer}.`, status);
}
