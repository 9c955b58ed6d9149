/**
 * Shows how many robots of a large run know how much of the secret at the playback position.
 *
 * @module
 */
import { formatThousands } from "../../../lib/format.ts";
import { KNOWLEDGE_LEVELS } from "../../../lib/knowledge.ts";
import { element, find } from "./dom.ts";
import { type RunData, unitOf } from "./run.ts";

const STEPS = KNOWLEDGE_LEVELS - 2;

/** Returns the opacity of a level's color. Complete robots stand out from nearly complete ones. */
export function levelOpacity(level: number): number {
  return level > STEPS ? 1 : level === 0 ? 0.08 : 0.15 + (0.6 * level) / STEPS;
}

/** Fills the table of bars, which is also the legend of the time axis. Hides it for a small run. */
export function showDistribution(run: RunData | undefined, atS: number): void {
  find("#distribution").hidden = !run?.robots.isLarge;
  if (!run?.robots.isLarge) return;
  const { total } = run.robots;
  const population = run.robots.populationAt(atS);
  const row = (label: string, count: number, level?: number): HTMLElement => {
    const bar = element("i", "", level === undefined ? "down" : "");
    bar.style.setProperty("--share", String(count / population));
    if (level !== undefined) bar.style.opacity = String(levelOpacity(level));
    const created = element("tr");
    created.append(element("th", label), element("td", formatThousands(count)));
    created.firstElementChild!.prepend(bar.cloneNode());
    created.appendChild(element("td")).append(bar);
    return created;
  };
  const histogram = run.robots.histogramAt(atS);
  const rows = histogram.flatMap((count, level) => {
    const label = levelLabel(level, total);
    return label === undefined ? [] : [row(label, count, level)];
  });
  const notRunning = histogram.reduce((rest, count) => rest - count, population);
  find("#distribution th").textContent = `${unitOf(run.metadata)}s known`;
  find("#distribution th + th").textContent = run.metadata.crashes ? "survivors" : "robots";
  find("#distribution tbody").replaceChildren(row("not running", notRunning), ...rows);
}

/** Returns the word counts of a level, or `undefined` if a short secret leaves it without any. */
function levelLabel(level: number, total: number): string | undefined {
  if (level === 0) return "none";
  if (level > STEPS) return `all ${formatThousands(total)}`;
  const least = Math.floor(((level - 1) * total) / STEPS) + 1;
  const most = Math.min(total - 1, Math.floor((level * total) / STEPS));
  if (least > most) return undefined;
  return [...new Set([least, most])].map((count) => formatThousands(count)).join(" to ");
}
