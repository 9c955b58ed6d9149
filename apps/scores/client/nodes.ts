/**
 * Which node one is on, how it is doing, and its peers.
 *
 * @module
 */
import { element, find, type PageElement } from "../../../coordinator/ui/web/client/dom.ts";
import { ask, type ScoresBrowser } from "./browser.ts";

/** What `GET /health` answers. */
interface Health {
  readonly id: string;
  readonly status: string;
  readonly players: number;
  readonly peers: readonly {
    readonly id: string;
    readonly status: string;
    readonly lagMs: number | null;
  }[];
}

const STATUS: Readonly<Record<string, string>> = {
  alive: "connected",
  suspect: "does not answer",
  dead: "gone",
};

export class Nodes {
  readonly #browser: ScoresBrowser;
  #id = "the node";

  constructor(browser: ScoresBrowser) {
    this.#browser = browser;
  }

  /** The node does not answer. */
  lost(): void {
    this.#say(`Disconnected from ${this.#id}: this may be old. Trying again…`, false);
    this.#fade("old");
  }

  /** Asks the node, and shows what it answers. Rejects when it does not. */
  async look(): Promise<void> {
    const answer = await ask(this.#browser, "health");
    this.#show((await answer.json()) as Health);
  }

  #show({ id, status: own, players, peers: all }: Health): void {
    this.#id = id;
    // Who has said goodbye is missed by nobody.
    const peers = all.filter((peer) => peer.status in STATUS);
    const isCutOff = peers.length > 0 && peers.every(({ status }) => status !== "alive");
    const count = `${players.toLocaleString("en-US")} player${players === 1 ? "" : "s"}`;
    if (own !== "ok") this.#say(`${id} is ${own}: better open another node`, false);
    else if (isCutOff) this.#say(`${id} hears no other node: this may be old`, false);
    else this.#say(`${count}, live from ${id}`, true);
    const others = peers.map(({ id: peer, status, lagMs }) => {
      const isAlive = status === "alive";
      return this.#row(
        peer,
        isAlive && lagMs !== null ? `${lagMs} ms delay` : STATUS[status]!,
        isAlive,
      );
    });
    find(this.#browser, "#nodes").replaceChildren(this.#row(id, "this one", true), ...others);
    this.#fade("");
  }

  #row(name: string, text: string, isGood: boolean): PageElement {
    const row = element(this.#browser, "li", name, isGood ? "" : "failed");
    row.append(element(this.#browser, "small", text));
    return row;
  }

  #say(text: string, isGood: boolean): void {
    const state = find(this.#browser, "#state");
    state.textContent = text;
    state.className = isGood ? "" : "failed";
  }

  #fade(className: string): void {
    for (const each of ["table", "#nodes"]) find(this.#browser, each).className = className;
  }
}
