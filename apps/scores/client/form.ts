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
import { save, scoreOf } from "./save.ts";

const PLAYER_KEY = "player";

const SCORE_MAX = formatThousands(Number.MAX_SAFE_INTEGER);

export class ScoreForm {
  readonly #player = find("#player", HTMLInputElement);
  readonly #score = find("#score", HTMLInputElement);
  readonly #token = find("#token", HTMLInputElement);
  /** The last request for each player who has one pending. A player's scores are sent in order. */
  readonly #pending = new Map<string, Promise<unknown>>();
  /** The item of the latest Save. */
  #latest: HTMLElement | undefined;
  #isEditedSinceSave = true;

  /**
   * Attaches the form's event handlers.
   *
   * @param onChange Called when the leaderboard needs a refresh.
   */
  listen(onChange: () => void): void {
    const form = find("#form");
    this.#player.value = localStorage.getItem(PLAYER_KEY) ?? "";
    this.#player.addEventListener("input", onChange);
    form.addEventListener("input", () => (this.#isEditedSinceSave = true));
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

  #submit(): void {
    const score = scoreOf(this.#score.value);
    if (score === undefined)
      return showAnswer("failed", `Enter a whole number from -${SCORE_MAX} to ${SCORE_MAX}.`);
    const player = this.#player.value.trim();
    this.#score.value = "";
    this.#isEditedSinceSave = false;
    this.#latest = find("#unconfirmed").appendChild(element("li"));
    void this.#send(player, score, this.#latest);
    localStorage.setItem(PLAYER_KEY, player);
  }

  /** Saves a score, and shows its progress in `item`. */
  async #send(player: string, score: number, item: HTMLElement): Promise<void> {
    const show = (className: string, ...rest: (Node | string)[]): void => {
      item.className = className;
      item.replaceChildren(`${formatThousands(score)} for `, element("bdi", player), ": ", ...rest);
    };
    show("hint", "saving…");
    showAnswer("hint");
    const turn = this.#pending.get(player) ?? Promise.resolve();
    const saving = turn.then(() => save(player, score, this.#token.value));
    this.#pending.set(player, saving);
    const outcome = await saving;
    if (this.#pending.get(player) === saving) this.#pending.delete(player);
    if (outcome.kind === "saved") {
      item.remove();
      const { id, total } = outcome;
      return showAnswer("hint", element("bdi", id), ` has ${formatThousands(total)}`);
    }
    if (outcome.kind === "unauthorized") find("#token-label").hidden = false;
    if (this.#canTakeBack(player, item)) {
      item.remove();
      this.#score.value = String(score);
      // Digits that the user is about to type must not be appended to it.
      if (document.activeElement === this.#score) this.#score.select();
      return showAnswer("failed", outcome.error);
    }
    const actions = element("div");
    actions.append(
      button("Retry", () => void this.#send(player, score, item)),
      button("Dismiss", () => item.remove()),
    );
    show("failed", outcome.error, actions);
  }

  /** Returns whether a failed score can return to its field, because the user has not moved on. */
  #canTakeBack(player: string, item: HTMLElement): boolean {
    const isEmpty = this.#score.value === "" && !this.#score.validity.badInput;
    const isAlone = item === this.#latest && this.#pending.size === 0;
    return isEmpty && isAlone && this.#player.value.trim() === player;
  }
}

function showAnswer(className: "hint" | "failed", ...content: (Node | string)[]): void {
  const answer = find("#answer");
  answer.className = className;
  answer.replaceChildren(...content);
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
