/**
 * Shows the status of the current node and its peers.
 *
 * @module
 */
import { element, find } from "../../../ui/web/client/dom.ts";
import { request } from "./request.ts";

/** Response body of `GET /health`. */
interface Health {
  readonly id: string;
  readonly status: string;
  readonly players: number;
  readonly peers: readonly {
    readonly id: string;
    readonly status: string;
    readonly lagMs: number | null;
  }[];
  readonly seeds: readonly { readonly address: string; readonly lastError: string | null }[];
}

const STATUS: Readonly<Record<string, string>> = {
  alive: "connected",
  suspect: "not responding",
  dead: "down",
};

export class Nodes {
  #id = "the node";

  /** Marks the page as disconnected and its data as stale. */
  showDisconnected(): void {
    this.#setStatus(`Disconnected from ${this.#id}: scores may be stale. Retrying…`, false);
    this.#fade("old");
  }

  /** Fetches and renders the node's health. Rejects if the request fails. */
  async refresh(): Promise<void> {
    const response = await request("health");
    this.#render((await response.json()) as Health);
  }

  #render({ id, status: localStatus, players, peers: all, seeds }: Health): void {
    this.#id = id;
    // Omit peers that left gracefully.
    const peers = all.filter((peer) => peer.status in STATUS);
    const isIsolated = peers.length > 0 && peers.every(({ status }) => status !== "alive");
    const count = `${players.toLocaleString("en-US")} player${players === 1 ? "" : "s"}`;
    if (localStatus !== "ok") this.#setStatus(`${id} is ${localStatus}: try another node`, false);
    else if (isIsolated) this.#setStatus(`${id} cannot reach any peer: scores may be stale`, false);
    else this.#setStatus(`${count}, live from ${id}`, true);
    const others = peers.map(({ id: peer, status, lagMs }) => {
      const isAlive = status === "alive";
      return this.#row(
        peer,
        isAlive && lagMs !== null ? `${lagMs} ms delay` : STATUS[status]!,
        isAlive,
      );
    });
    // Seed errors explain an empty peer list. Otherwise they would repeat the rows of failed peers.
    const problems = (peers.length === 0 ? seeds : []).flatMap(({ address, lastError }) =>
      lastError === null ? [] : [this.#row(address, lastError, false)],
    );
    find("#nodes").replaceChildren(this.#row(id, "this node", true), ...others, ...problems);
    this.#fade("");
  }

  #row(name: string, text: string, isOk: boolean): HTMLElement {
    const row = element("li", name, isOk ? "" : "failed");
    row.append(element("small", text));
    return row;
  }

  #setStatus(text: string, isOk: boolean): void {
    const state = find("#state");
    state.textContent = text;
    state.className = isOk ? "" : "failed";
  }

  #fade(className: string): void {
    for (const each of ["table", "#nodes"]) find(each).className = className;
  }
}
