/**
 * Entry point of the page of an experiment. It draws the charts and connects their controls.
 *
 * @module
 */
import { element, find } from "../../ui/web/client/dom.ts";
import {
  chartFigure,
  type ChartName,
  chartSvg,
  type ChartView,
  type SharedChoice,
  withDefaults,
} from "./charts.ts";
import { figureSvg } from "./figure.ts";
import type { ExperimentSummary } from "./summary.ts";

/** With its title, legend and notes, a chart of this height in pixels fits on a laptop's screen. */
const PLOT_HEIGHT_MAX = 280;

function start(summary: ExperimentSummary): void {
  const charts = Array.from(
    document.querySelectorAll("main > section"),
    ({ id }) => id as ChartName,
  );
  let shared: ChartView = {};
  const scales = new Map<ChartName, ChartView>();
  const viewOf = (name: ChartName): ChartView => ({ ...shared, ...scales.get(name) });
  const selects = document.querySelectorAll("select");

  const draw = (name: ChartName): void => {
    const figure = chartFigure(summary, name, viewOf(name));
    const container = find(`#${name} .picture`);
    container.innerHTML = figureSvg(figure, document, container.clientWidth, PLOT_HEIGHT_MAX);
    for (const box of find(`#${name}`).querySelectorAll("input")) {
      const { type } = box.name === "isLogX" ? figure.x : figure.y;
      box.checked = type === "log";
      box.disabled = type === "categorical";
    }
  };
  const drawAll = (): void => {
    const view = withDefaults(summary, shared);
    for (const select of selects) select.value = view[select.name as SharedChoice];
    for (const name of charts) draw(name);
  };

  for (const name of charts) {
    find(`#${name}`).addEventListener("change", ({ target }) => {
      if (target instanceof HTMLInputElement) {
        scales.set(name, { ...scales.get(name), [target.name]: target.checked });
        draw(name);
      } else if (target instanceof HTMLSelectElement) {
        shared = { ...shared, [target.name]: target.value };
        // The scales that suited the previous data may not suit the new data.
        scales.delete(name);
        drawAll();
      }
    });
    find(`#${name} button`).addEventListener("click", () => {
      const svg = chartSvg(summary, name, document, viewOf(name));
      const href = `data:image/svg+xml,${encodeURIComponent(svg)}`;
      const suffix = name === "measurement" ? `-${withDefaults(summary, shared).statistic}` : "";
      Object.assign(element("a"), { href, download: `${name}${suffix}.svg` }).click();
    });
  }
  addEventListener("resize", () => {
    if (
      find(".picture").clientWidth !==
      Number(document.querySelector(".figure")!.getAttribute("width"))
    )
      drawAll();
  });
  drawAll();
}

start(JSON.parse(find("#summary").textContent) as ExperimentSummary);
