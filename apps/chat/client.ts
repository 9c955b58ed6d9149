/**
 * Browser script of `hearsay chat watch`: shows the timelines of all participants side by side.
 *
 * @module
 */
import { element, find } from "../../coordinator/ui/web/client/dom.ts";
import { subscribeToEvents } from "../../coordinator/ui/web/client/server_events.ts";
import type { ChatSnapshot, ChatRow } from "./page_data.ts";

function renderRow({ time, author, text, isStable, deliveries }: ChatRow): HTMLElement {
  const row = element("tr", "", time === "" ? "lost" : isStable ? "" : "fresh");
  const cells = deliveries.map((status) => {
    const cell = element("td", "", `delivery ${status}`);
    cell.setAttribute("aria-label", status);
    return cell;
  });
  row.append(
    element("td", time, "time"),
    element("td", author, "who"),
    element("td", text),
    ...cells,
  );
  return row;
}

function render(data: string): void {
  const { participants, rows, summary } = JSON.parse(data) as ChatSnapshot;
  const headers = participants.map(({ label, state }) => {
    const header = element("th", label, "delivery");
    header.append(element("small", state));
    return header;
  });
  const messagesHeader = element("th", "Messages");
  messagesHeader.setAttribute("colspan", "3");
  const top = element("tr");
  top.append(messagesHeader, ...headers);
  find("#timelines thead").replaceChildren(top);
  find("#timelines tbody").replaceChildren(...rows.map(renderRow));
  find("#summary").textContent = summary;
}

subscribeToEvents({ chat: render });
