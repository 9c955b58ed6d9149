/**
 * Displays the current lesson step and the results of its runs.
 *
 * @module
 */
import { pluralize } from "../../../lib/format.ts";
import { element, find } from "../../../ui/web/client/dom.ts";
import { convergedAtS, type Panel } from "../../../ui/web/client/player.ts";
import type { SimulatedRun } from "./simulator.ts";
import { FREE_PLAY, LESSON, presetOf } from "./lesson.ts";
import { type Settings, toFragment } from "./settings.ts";

export type PlayedRun = Panel & Pick<SimulatedRun, "outcome" | "knownWords">;

export function showLesson(settings: Settings): void {
  const { lesson } = settings;
  const isInLesson = lesson > 0;
  const { title, text } = LESSON[lesson - 1] ?? FREE_PLAY;
  find("main").classList.toggle("in-lesson", isInLesson);
  find("#step-number").textContent = isInLesson
    ? `The hearsay lesson, step ${lesson} of ${LESSON.length}`
    : "The hearsay playground";
  find("#step-title").textContent = title;
  find("#step-text").textContent = text;
  find("#step-next").textContent = isInLesson ? "Next" : "Start the lesson";
  find("#step-back").hidden = lesson <= 1;
  find("#step-skip").hidden = lesson !== 1;
  find("#step-changed").hidden = !isInLesson || isPreset(settings);
}

/**
 * Shows the results that playback has reached. Outside the lesson, shows all of them at once. The
 * step's conclusion follows the last result, unless the user has changed the step's settings.
 */
export function showResults(settings: Settings, results: readonly PlayedRun[], atS: number): void {
  const step = LESSON[settings.lesson - 1];
  const reached = results.filter(
    ({ run }) => step === undefined || atS >= (step.needsWinner ? run.endS : convergedAtS(run)),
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

function isPreset(settings: Settings): boolean {
  return toFragment(settings) === toFragment(presetOf(settings.lesson));
}

/** Describes how a run ends. `name` is empty unless several runs are compared. */
function resultElement({ name, run, outcome: { rounds, virtualMs } }: PlayedRun): HTMLElement {
  const subject = name === "" ? "This run" : `${name}:`;
  if (rounds !== undefined)
    return element("span", `${subject} converges in ${pluralize(rounds, "round")}.`);
  // A run with a fault that never ends may have converged before the fault began.
  const { robots } = run;
  const firstS = robots.sharesAtS[robots.shares.indexOf(1)];
  const limit = `${Math.floor(virtualMs / 1000)} s`;
  const text =
    firstS === undefined
      ? `does not converge within ${limit}.`
      : `converges at ${firstS.toFixed(2)} s, but a later fault undoes that.`;
  return element("span", `${subject} ${text}`, "failed");
}
