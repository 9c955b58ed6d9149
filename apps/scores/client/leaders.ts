/**
 * The table of players: the best ones, those around one player, or those whose name was searched for.
 *
 * @module
 */
import { element, find, type PageElement } from "../../../coordinator/ui/web/client/dom.ts";
import { ask, type ScoresBrowser } from "./browser.ts";

interface Player {
  readonly rank: number;
  readonly id: string;
  readonly score: number;
}

const SHOWN_MAX = 100;

/** How many are shown around one player, with him. */
const AROUND = 21;

export class Leaders {
  readonly #browser: ScoresBrowser;
  readonly #me: PageElement;
  readonly #search: PageElement;
  readonly #around: PageElement;
  readonly #top: PageElement;
  readonly #changed: () => void;
  #isAround = false;

  /** @param changed Called when there is something else to show. */
  constructor(browser: ScoresBrowser, changed: () => void) {
    this.#browser = browser;
    this.#changed = changed;
    this.#me = find(browser, "#player");
    this.#search = find(browser, "#search");
    this.#top = find(browser, "#top");
    this.#around = find(browser, "#around");
    this.#top.addEventListener("click", () => this.#turn(false));
    this.#around.addEventListener("click", () => this.#turn(true));
    this.#search.addEventListener("input", changed);
    browser.document.documentElement.addEventListener("keydown", (event) => {
      if (event.key === "Escape" && this.#search.value !== "") this.#turn(this.#isAround);
      if (event.key !== "/" || event.target.tagName === "INPUT") return;
      event.preventDefault();
      this.#search.focus();
    });
  }

  /** Asks the node, and shows what it answers. Rejects when it does not. */
  async look(): Promise<void> {
    const asked = this.#query;
    const answer = await ask(this.#browser, `leaderboard?${asked}`);
    const isKnown = answer.status !== 404;
    if (isKnown && !answer.ok) throw new Error(`the node answers ${answer.status}`);
    const { players = [] } = (await answer.json()) as { readonly players?: readonly Player[] };
    // Somebody may have typed on.
    if (asked === this.#query) this.#show(players);
  }

  #turn(isAround: boolean): void {
    this.#isAround = isAround;
    this.#search.value = "";
    this.#around.setAttribute("aria-pressed", String(isAround));
    this.#top.setAttribute("aria-pressed", String(!isAround));
    this.#changed();
  }

  get #query(): string {
    const search = encodeURIComponent(this.#search.value);
    if (search !== "" || !this.#isAround) return `limit=${SHOWN_MAX}&search=${search}`;
    return `limit=${AROUND}&around=${encodeURIComponent(this.#me.value)}`;
  }

  #show(players: readonly Player[]): void {
    find(this.#browser, "#players").replaceChildren(...players.map((each) => this.#rowOf(each)));
    find(this.#browser, "table").hidden = players.length === 0;
    const nobody = find(this.#browser, "#nobody");
    nobody.hidden = players.length > 0;
    nobody.textContent = this.#whyNobody;
  }

  get #whyNobody(): string {
    if (this.#search.value !== "") return `There is no “${this.#search.value}” in any name.`;
    if (this.#isAround) return "You have no score yet. Say who you are under Player, and save one.";
    return "Nobody has a score yet. Save the first one.";
  }

  #rowOf({ rank, id, score }: Player): PageElement {
    const browser = this.#browser;
    const row = element(browser, "tr", "", id === this.#me.value ? "me" : "");
    const name = element(browser, "td");
    const choose = element(browser, "button", id);
    choose.setAttribute("type", "button");
    choose.setAttribute("title", id);
    choose.addEventListener("click", () => {
      this.#me.value = id;
      this.#turn(true);
    });
    name.append(choose);
    row.append(
      element(browser, "td", rank.toLocaleString("en-US"), "number"),
      name,
      element(browser, "td", score.toLocaleString("en-US"), "number"),
    );
    return row;
  }
}
