/**
 * Displays the current lesson step.
 *
 * @module
 */
import { find } from "../../../ui/web/client/dom.ts";
import { FREE_PLAY, LESSON, presetOf } from "./lesson.ts";
import { type Settings, toFragment } from "./settings.ts";

export function showLesson(settings: Settings): void {
  const { lesson } = settings;
  const isInLesson = lesson > 0;
  const { title, text } = LESSON[lesson - 1] ?? FREE_PLAY;
  find("main").classList.toggle("in-lesson", isInLesson);
  find("#step-number").textContent = isInLesson ? `${lesson} of ${LESSON.length}` : "hearsay";
  find("#step-title").textContent = title;
  find("#step-text").textContent = text;
  find("#step-next").textContent = isInLesson ? "Next" : "Start the lesson";
  find("#step-back").hidden = lesson <= 1;
  find("#step-skip").hidden = lesson !== 1;
  find("#step-changed").hidden =
    !isInLesson || toFragment(settings) === toFragment(presetOf(lesson));
}
