/**
 * Leaderboard table that shows the top players, the players ranked near a given player, or search
 * results.
 *
 * @module
 */
import { element, find } from "../../../ui/web/client/dom.ts";
import { displayNameOf } from "../core/player.ts";
import { request } from "./request.ts";

interface Player {
  readonly rank: number;
  readonly id: string;
  readonly score: number;
  readonly metadata?: unknown;
}

const ROWS_MAX = 100;

/** Number of rows in the "Around me" view, including the player. */
const AROUND_ROWS = 21;

export class Leaders {
  readonly #me: HTMLInputElement;
  readonly #search: HTMLInputElement;
  readonly #around: HTMLElement;
  readonly #top: HTMLElement;
  readonly #onChange: () => void;
  #isAround = false;

  /** @param onChange Called when the table needs a refresh. */
  constructor(onChange: () => void) {
    this.#onChange = onChange;
    this.#me = find("#player", HTMLInputElement);
    this.#search = find("#search", HTMLInputElement);
    this.#top = find("#top");
    this.#around = find("#around");
    this.#top.addEventListener("click", () => this.#setView(false));
    this.#around.addEventListener("click", () => this.#setView(true));
    this.#search.addEventListener("input", onChange);
    document.documentElement.addEventListener("keydown", (event) => {
      if (event.key === "Escape" && this.#search.value !== "") this.#setView(this.#isAround);
      if (event.key !== "/" || (event.target as Element).tagName === "INPUT") return;
      event.preventDefault();
      this.#search.focus();
    });
  }

  /** Fetches and renders the leaderboard. Rejects if the request fails. */
  async refresh(): Promise<void> {
    const query = this.#query;
    const response = await request(`leaderboard?${query}`);
    const isKnown = response.status !== 404;
    if (isKnown && !response.ok)
      throw new Error(`cannot load leaderboard: HTTP ${response.status}`);
    const { players = [] } = (await response.json()) as { readonly players?: readonly Player[] };
    // Discard the response if the query changed in the meantime.
    if (query === this.#query) this.#render(players);
  }

  #setView(isAround: boolean): void {
    this.#isAround = isAround;
    this.#search.value = "";
    this.#around.setAttribute("aria-pressed", String(isAround));
    this.#top.setAttribute("aria-pressed", String(!isAround));
    this.#onChange();
  }

  get #query(): string {
    const search = encodeURIComponent(this.#search.value);
    if (search !== "" || !this.#isAround) return `limit=${ROWS_MAX}&search=${search}`;
    return `limit=${AROUND_ROWS}&around=${encodeURIComponent(this.#me.value)}`;
  }

  #render(players: readonly Player[]): void {
    find("#players").replaceChildren(...players.map((each) => this.#rowOf(each)));
    find("table").hidden = players.length === 0;
    const placeholder = find("#empty");
    placeholder.hidden = players.length > 0;
    placeholder.textContent = this.#emptyMessage;
  }

  get #emptyMessage(): string {
    if (this.#search.value !== "") return `No players match “${this.#search.value}”.`;
    if (this.#isAround)
      return "You have no score yet. Enter your name under Player and save a score.";
    return "No scores yet. Save the first one.";
  }

  #rowOf({ rank, id, score, metadata }: Player): HTMLElement {
    const row = element("tr", "", id === this.#me.value ? "me" : "");
    const name = element("td");
    const displayName = displayNameOf(metadata) ?? id;
    const choose = element("button", displayName);
    choose.setAttribute("type", "button");
    choose.addEventListener("click", () => {
      this.#me.value = id;
      this.#setView(true);
    });
    name.append(choose);
    // Names need not be unique, and the form takes the id.
    if (displayName !== id) name.append(element("small", id));
    row.append(element("td", rank.toLocaleString("en-US"), "number"), name, scoreCell(score));
    return row;
  }
}

function scoreCell(score: number): HTMLElement {
  const digits = element("span");
  for (const group of score.toLocaleString("en-US").split(/(?<=,)/))
    digits.append(group, element("wbr"));
  const cell = element("td", "", "number");
  cell.append(digits);
  return cell;
}
