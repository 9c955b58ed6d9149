/**
 * Entry point of the mesh dashboard. The server renders and escapes its markup.
 *
 * @module
 */
import { find } from "./dom.ts";
import { startLiveView } from "./live_view.ts";

function show(markupById: Readonly<Record<string, string>>): void {
  for (const [id, markup] of Object.entries(markupById)) {
    const target = find(`#${id}`);
    // Screen readers would announce an unchanged verdict again.
    if (target.innerHTML !== markup) target.innerHTML = markup;
  }
}

const handlers: Parameters<typeof startLiveView>[0] = {
  dashboard: (data) => show(JSON.parse(data) as Record<string, string>),
  error: () =>
    show({
      agreement: "<strong>Agreement unknown</strong> The values below are out of date.",
      sides: "",
    }),
  // An idle mesh has no events. The dashboard reports stale nodes individually.
  silence: () => {},
};
// "Live" would only describe the connection to the dashboard's server, which may not reach the mesh.
startLiveView(handlers, "");
