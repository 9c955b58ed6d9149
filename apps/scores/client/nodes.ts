/**
 * Shows the status of the current node and its peers.
 *
 * @module
 */
import { formatDuration, formatList, pluralize } from "../../../lib/format.ts";
import { element, find } from "../../../ui/web/client/dom.ts";
import { patchChildren } from "../../../ui/web/client/patch.ts";
import type { ScoreRule } from "../core/shared_scores.ts";
import { request } from "./request.ts";

/** Response body of `GET /health`. */
interface Health {
  readonly id: string;
  readonly status: string;
  readonly merge: ScoreRule;
  readonly players: number;
  readonly peers: readonly {
    readonly id: string;
    readonly status: string;
    readonly isReachable: boolean;
    readonly lagMs: number | null;
    readonly merge: string | null;
  }[];
  readonly seeds: readonly { readonly address: string; readonly lastError: string | null }[];
}

const STATUS: Readonly<Record<string, string>> = {
  alive: "connected",
  unreachable: "unreachable from this node",
  suspect: "not responding",
  dead: "down",
};

/** More names of unreachable nodes than this would not fit in the status line. */
const NAMES_MAX = 3;

export class Nodes {
  #id = "the node";

  /** Marks the page as disconnected and its data as stale. */
  showDisconnected(): void {
    this.#setStatus(`Disconnected from ${this.#id}: scores may be stale. Retrying…`, false);
    patchChildren(find("#nodes-title"), ["Nodes, as last reported"]);
    this.#fade("old");
  }

  /** Fetches and renders the node's health, and returns its merge rule. Rejects if the request fails. */
  async refresh(): Promise<ScoreRule> {
    const response = await request("health");
    const health = (await response.json()) as Health;
    this.#render(health);
    return health.merge;
  }

  #render({ id, status: localStatus, merge, players, peers: all, seeds }: Health): void {
    this.#id = id;
    // Omit peers that left gracefully.
    const peers = all
      .filter((peer) => peer.status in STATUS)
      .map((peer) =>
        peer.status === "alive" && !peer.isReachable ? { ...peer, status: "unreachable" } : peer,
      )
      .sort((a, b) => a.id.localeCompare(b.id, "en", { numeric: true }));
    const unreachable = peers.filter(({ status }) => status !== "alive").map((peer) => peer.id);
    // Seed errors explain an empty peer list. Otherwise they are about peers that failed or left.
    const problems = (all.length === 0 ? seeds : []).flatMap(({ address, lastError }) =>
      lastError === null ? [] : [this.#row(address, lastError, false)],
    );
    const isOk = localStatus === "ok";
    // During an upgrade, the answer may come from a release that reports no merge rules.
    const strangers = peers.filter((peer) => (peer.merge ?? merge) !== merge);
    if (strangers.length > 0) {
      const whom = formatList(
        strangers.map((peer) => peer.id),
        NAMES_MAX,
      );
      const advice = isOk ? "" : "; try another node";
      this.#setStatus(`${id} cannot share scores with ${whom}: --merge differs${advice}`, false);
    } else if (!isOk) this.#setStatus(`${id} is ${localStatus}: try another node`, false);
    else if (unreachable.length + problems.length > 0) {
      const whom =
        unreachable.length === peers.length ? "any peer" : formatList(unreachable, NAMES_MAX);
      this.#setStatus(`${id} cannot reach ${whom}: scores may be stale`, false);
    } else this.#setStatus(`${pluralize(players, "player")}, live from ${id}`, true);
    const others = peers.map((peer) => {
      if (strangers.includes(peer))
        return this.#row(peer.id, `uses --merge ${peer.merge}, not ${merge}`, false);
      const { status, lagMs } = peer;
      const isAlive = status === "alive";
      return this.#row(
        peer.id,
        isAlive && lagMs !== null ? `${formatDuration(lagMs)} delay` : STATUS[status]!,
        isAlive,
      );
    });
    const self = this.#row(id, isOk ? "this node" : `this node, ${localStatus}`, isOk);
    patchChildren(find("#nodes"), [self, ...others, ...problems]);
    patchChildren(find("#nodes-title"), ["Nodes"]);
    this.#fade("");
  }

  #row(name: string, text: string, isOk: boolean): HTMLElement {
    const row = element("li", name, isOk ? "" : "failed");
    row.dataset["key"] = name;
    row.append(element("small", text));
    return row;
  }

  #setStatus(text: string, isOk: boolean): void {
    const state = find("#state");
    patchChildren(state, [text]);
    state.className = isOk ? "" : "failed";
  }

  #fade(className: string): void {
    for (const each of ["table", "#nodes"]) find(each).className = className;
  }
}
