/**
 * The program of a page about a chat: the timelines of all participants side by side.
 *
 * @module
 */
import { element, find, type PageElement } from "../../coordinator/ui/web/client/dom.ts";
import { type LiveBrowser, serverEvents } from "../../coordinator/ui/web/client/server_events.ts";

/** A chat as its page shows it. */
export interface ChatPicture {
  readonly participants: readonly { readonly label: string; readonly state: string }[];
  readonly rows: readonly ChatRow[];
  /** How complete all this is, in words. */
  readonly summary: string;
}

export interface ChatRow {
  /** Empty for what is missing here. */
  readonly time: string;
  readonly who: string;
  readonly what: string;
  readonly isStable: boolean;
  /** For each participant: whether it has this. Nothing for what is missing here. */
  readonly places: readonly Place[];
}

export type Place = "has it" | "lacks it" | "has not said";

export function start(browser: LiveBrowser): void {
  const make = (name: string, text = "", className = ""): PageElement =>
    element(browser, name, text, className);
  const rowOf = ({ time, who, what, isStable, places }: ChatRow): PageElement => {
    const row = make("tr", "", time === "" ? "lost" : isStable ? "" : "fresh");
    const cells = places.map((place) => {
      const cell = make("td", "", `place ${place.replaceAll(" ", "-")}`);
      cell.setAttribute("aria-label", place);
      return cell;
    });
    row.append(make("td", time, "time"), make("td", who, "who"), make("td", what), ...cells);
    return row;
  };
  const show = (data: string): void => {
    const { participants, rows, summary } = JSON.parse(data) as ChatPicture;
    const heads = participants.map(({ label, state }) => {
      const head = make("th", label, "place");
      head.append(make("small", state));
      return head;
    });
    const talk = make("th", "Everything that was said");
    talk.setAttribute("colspan", "3");
    const top = make("tr");
    top.append(talk, ...heads);
    find(browser, "#timelines thead").replaceChildren(top);
    find(browser, "#timelines tbody").replaceChildren(...rows.map(rowOf));
    find(browser, "#summary").textContent = summary;
  };
  serverEvents(browser, { chat: show });
}
