/**
 * Score submission form. Save takes the score out of its field, so that it cannot be sent twice,
 * and lists it below the form until the node has confirmed it. A score that fails returns to the field
 * or, if the user has typed something else, stays in the list with a Retry button. The page never
 * retries by itself, because a request without a response may have taken effect.
 *
 * @module
 */
import { formatThousands } from "../../../lib/format.ts";
import { element, find } from "../../../ui/web/client/dom.ts";
import type { ScoreRule } from "../core/shared_scores.ts";
import { FORM_LABELS } from "../form_labels.ts";
import { request } from "./request.ts";
import {
  describeNewRule,
  type ScoreEntry,
  nameErrorOf,
  save,
  SCORE_RANGE,
  scoreOf,
} from "./save.ts";

const PLAYER_KEY = "player";

export class ScoreForm {
  readonly #player = find("#player", HTMLInputElement);
  readonly #score = find("#score", HTMLInputElement);
  readonly #token = find("#token", HTMLInputElement);
  /** The last request for each player who has one pending. A player's scores are sent in order. */
  readonly #pending = new Map<string, Promise<unknown>>();
  /** The item of the latest Save. */
  #latest: HTMLElement | undefined;
  #isEditedSinceSave = true;
  /** The rule that the labels show. */
  #rule = find("#form").dataset["rule"] as ScoreRule;
  /** The rule under which the score in the field was entered, if the labels have changed since. */
  #enteredRule: ScoreRule | undefined;
  /** The subject of the line below the form, if that line can become out of date. */
  #answered: "input" | { readonly id: string; readonly total: number } | undefined;

  /**
   * Attaches the form's event handlers.
   *
   * @param onChange Called when the leaderboard needs a refresh.
   */
  listen(onChange: () => void): void {
    const form = find("#form");
    this.#player.value = localStorage.getItem(PLAYER_KEY) ?? "";
    this.#player.addEventListener("input", onChange);
    form.addEventListener("input", () => {
      this.#isEditedSinceSave = true;
      if (this.#isEmpty) this.#enteredRule = undefined;
      if (this.#answered === "input") this.#answer("hint");
    });
    // The rest of a double click or of a held key would otherwise be told that the field is empty,
    // or resend a score that has come back after a failure.
    form.addEventListener("click", (event) => {
      const isRepeat = event.detail > 1 && event.target instanceof HTMLButtonElement;
      if (isRepeat && !this.#isEditedSinceSave) event.preventDefault();
    });
    form.addEventListener("keydown", (event) => {
      if (event.key === "Enter" && event.repeat) event.preventDefault();
    });
    form.addEventListener("submit", (event) => {
      event.preventDefault();
      this.#submit();
    });
    addEventListener("beforeunload", (event) => {
      if (this.#pending.size > 0) event.preventDefault();
    });
  }

  /** Relabels the form if the node's merge rule has changed. */
  follow(rule: ScoreRule): void {
    if (rule === this.#rule) return;
    // The user may not notice the new labels in the middle of an entry, so its first Save must fail.
    if (this.#isEmpty) this.#answer("hint", describeNewRule(rule));
    else this.#enteredRule ??= this.#rule;
    this.#rule = rule;
    const { title, score } = FORM_LABELS[rule];
    for (const each of ["#form h2", 'a[href="#form"]']) find(each).textContent = title;
    find("#score-label").textContent = score;
  }

  /** Takes the total out of the confirmation once it has changed. Rejects if the request fails. */
  async refresh(): Promise<void> {
    const saved = this.#answered;
    if (typeof saved !== "object") return;
    // The table may not include the player.
    const response = await request(`players/${encodeURIComponent(saved.id)}`);
    const { score } = (await response.json()) as { readonly score?: number };
    if (saved === this.#answered && score !== saved.total) this.#answer("hint", "Saved.");
  }

  get #isEmpty(): boolean {
    return this.#score.value === "" && !this.#score.validity.badInput;
  }

  #submit(): void {
    const player = this.#player.value.trim();
    const score = scoreOf(this.#score.value);
    const nameError = nameErrorOf(player);
    if (nameError !== undefined || score === undefined) {
      this.#answer("failed", nameError ?? `Enter a whole number ${SCORE_RANGE}.`);
      this.#answered = "input";
      return;
    }
    const rule = this.#enteredRule ?? this.#rule;
    this.#enteredRule = undefined;
    this.#score.value = "";
    this.#isEditedSinceSave = false;
    this.#latest = find("#unconfirmed").appendChild(element("li"));
    void this.#send({ player, score, rule }, this.#latest);
    localStorage.setItem(PLAYER_KEY, player);
  }

  /** Saves a score, and shows its progress in `item`. */
  async #send(entry: ScoreEntry, item: HTMLElement): Promise<void> {
    const { player, score } = entry;
    const show = (className: string, ...rest: (Node | string)[]): void => {
      item.className = className;
      item.replaceChildren(`${formatThousands(score)} for `, element("bdi", player), ": ", ...rest);
    };
    show("hint", "saving…");
    this.#answer("hint");
    const key = player.normalize();
    const turn = this.#pending.get(key) ?? Promise.resolve();
    const saving = turn.then(() => save(entry, this.#token.value));
    this.#pending.set(key, saving);
    const outcome = await saving;
    if (this.#pending.get(key) === saving) this.#pending.delete(key);
    if (outcome.kind === "saved") {
      item.remove();
      const { id, total } = outcome;
      this.#answer("hint", element("bdi", id), ` has ${formatThousands(total)}`);
      this.#answered = outcome;
      return;
    }
    const isOtherRule = outcome.kind === "other-rule";
    if (isOtherRule) this.follow(outcome.rule);
    if (outcome.kind === "unauthorized") find("#token-label").hidden = false;
    if (this.#canTakeBack(player, item)) {
      item.remove();
      this.#score.value = String(score);
      this.#enteredRule = isOtherRule || entry.rule === this.#rule ? undefined : entry.rule;
      // Digits that the user is about to type must not be appended to it.
      if (document.activeElement === this.#score) this.#score.select();
      return this.#answer("failed", outcome.error);
    }
    const actions = element("div");
    if (!isOtherRule) actions.append(button("Retry", () => void this.#send(entry, item)));
    actions.append(button("Dismiss", () => item.remove()));
    show("failed", outcome.error, actions);
  }

  /** Returns whether a failed score can return to its field, because the user has not moved on. */
  #canTakeBack(player: string, item: HTMLElement): boolean {
    const isAlone = item === this.#latest && this.#pending.size === 0;
    return this.#isEmpty && isAlone && this.#player.value.trim() === player;
  }

  #answer(className: "hint" | "failed", ...content: (Node | string)[]): void {
    this.#answered = undefined;
    const answer = find("#answer");
    answer.className = className;
    answer.replaceChildren(...content);
  }
}

/** Creates a button that disappears when it is used. */
function button(text: string, onClick: () => void): HTMLElement {
  const created = element("button", text);
  created.type = "button";
  created.addEventListener("click", ({ detail }) => {
    // The second click of a double click lands on the button that has taken this one's place.
    if (detail > 1) return;
    find("#unconfirmed").focus({ preventScroll: true });
    onClick();
  });
  return created;
}
