/**
 * Leaderboard table that shows the top players, the players ranked near a given player, or search
 * results.
 *
 * @module
 */
import { element, find } from "../../../ui/web/client/dom.ts";
import { displayNameOf } from "../core/player.ts";
import { patchChildren } from "../../../ui/web/client/patch.ts";
import { request } from "./request.ts";

interface Player {
  readonly rank: number;
  readonly id: string;
  readonly score: number;
  readonly metadata?: unknown;
}

/** The top players, those around the name in the form, or those around a name that was clicked. */
type Ranks = "top" | "me" | { readonly id: string };

const ROWS_MAX = 100;

/** Number of rows in the "Around me" view, including the player. */
const AROUND_ROWS = 21;

export class Leaders {
  readonly #me: HTMLInputElement;
  readonly #search: HTMLInputElement;
  readonly #around: HTMLElement;
  readonly #top: HTMLElement;
  readonly #onChange: () => void;
  #ranks: Ranks = "top";

  /** @param onChange Called when the table needs a refresh. */
  constructor(onChange: () => void) {
    this.#onChange = onChange;
    this.#me = find("#player", HTMLInputElement);
    this.#search = find("#search", HTMLInputElement);
    this.#top = find("#top");
    this.#around = find("#around");
    this.#top.addEventListener("click", () => this.#setView("top"));
    this.#around.addEventListener("click", () => this.#setView("me"));
    this.#search.addEventListener("input", onChange);
    document.documentElement.addEventListener("keydown", (event) => {
      if (event.key === "Escape" && this.#search.value !== "") this.#setView(this.#ranks);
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

  #setView(ranks: Ranks): void {
    this.#ranks = ranks;
    this.#search.value = "";
    this.#around.setAttribute("aria-pressed", String(ranks === "me"));
    this.#top.setAttribute("aria-pressed", String(ranks === "top"));
    this.#onChange();
  }

  get #myId(): string {
    return this.#me.value.trim();
  }

  /** The player in the middle of the table, if there is one. */
  get #centerId(): string | undefined {
    if (this.#ranks === "top" || this.#search.value.trim() !== "") return undefined;
    return this.#ranks === "me" ? this.#myId : this.#ranks.id;
  }

  get #query(): string {
    const around = this.#centerId;
    return new URLSearchParams(
      around === undefined
        ? { limit: String(ROWS_MAX), search: this.#search.value.trim() }
        : { limit: String(AROUND_ROWS), around },
    ).toString();
  }

  #render(players: readonly Player[]): void {
    const name = this.#myId;
    // Like the node, prefer the exact spelling.
    const me =
      players.find(({ id }) => id === name) ??
      players.find(({ id }) => id.normalize() === name.normalize());
    const rows = players.map((each) => this.#rowOf(each, each === me));
    patchChildren(find("#players"), rows);
    find("table").hidden = players.length === 0;
    const placeholder = find("#empty");
    placeholder.hidden = players.length > 0;
    patchChildren(placeholder, this.#emptyMessage);
  }

  get #emptyMessage(): (Node | string)[] {
    const search = this.#search.value.trim();
    if (search !== "") return ["No players match “", element("bdi", search), "”."];
    if (this.#ranks === "top") return ["No scores yet. Save the first one."];
    if (this.#ranks === "me")
      return ["You have no score yet. Enter your name under Player and save a score."];
    return [element("bdi", this.#ranks.id), " no longer has a score."];
  }

  #rowOf({ rank, id, score, metadata }: Player, isMe: boolean): HTMLElement {
    const row = element("tr", "", isMe ? "me" : id === this.#centerId ? "chosen" : "");
    row.dataset["key"] = id;
    const name = element("td");
    const displayName = displayNameOf(metadata) ?? id;
    const choose = element("button", displayName);
    choose.type = "button";
    choose.dir = "auto";
    choose.title = "Show the players around this one";
    // The row outlives this rendering, so `isMe` may be out of date by the time of a click.
    choose.addEventListener("click", () => this.#setView(row.className === "me" ? "me" : { id }));
    name.append(choose);
    // Names need not be unique, and the form takes the id.
    if (displayName !== id) name.append(Object.assign(element("small", id), { dir: "auto" }));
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
