/**
 * A recorded run as a page: the verdict, the command that repeats it, its figures, and the player.
 *
 * @module
 */
import { gzipSync } from "node:zlib";
import { fileURLToPath } from "node:url";
import { stringifyJson } from "../../../robots/engine/json.ts";
import type { RunBlock, RunFacts } from "./client/run.ts";
import { html, type Html } from "./html.ts";
import { inlineModules } from "./inline_modules.ts";
import { dataElement, renderedPage } from "./page.ts";
import { MESSAGES, playerElements, STATUS } from "./player_markup.ts";

export interface Report {
  readonly title: string;
  readonly isGood: boolean;
  /** In one sentence. */
  readonly verdict: string;
  /** What there is to say of it, such as violations. */
  readonly remarks: readonly string[];
  readonly figures: readonly (readonly [name: string, value: string])[];
  /** Repeats the run. */
  readonly command: string;
  readonly facts: RunFacts;
  readonly blocks: Iterable<RunBlock>;
}

export function reportPage(report: Report): string {
  const { title, isGood, verdict, remarks, figures, command, facts, blocks } = report;
  const data = [dataElement('id="facts"', pack(facts))];
  for (const block of blocks) data.push(...runElements(block));
  return renderedPage({
    title: `${title}: ${verdict}`,
    style: "",
    script: inlineModules(fileURLToPath(new URL("client/report.ts", import.meta.url))),
    data,
    main: html`<main>
      <p class="hint">${title}</p>
      <h1 class="${isGood ? "" : "failed"}">${verdict}</h1>
      ${remarks.map((remark) => html`<p>${remark}</p>`)} ${figuresList(figures)}
      <pre>${command}</pre>
      ${STATUS} ${playerElements(facts)} ${MESSAGES}
    </main>`,
  });
}

function figuresList(figures: Report["figures"]): Html {
  const items = figures.map(
    ([name, value]) =>
      html`<div>
        <dt>${name}</dt>
        <dd>${value}</dd>
      </div>`,
  );
  return html`<dl class="figures">${items}</dl>`;
}

/** Apart, because robots can be shown before a million messages have been read. */
export function runElements({ robots, messages }: RunBlock): Html[] {
  const parts = [
    ["robots", robots, robots.robots.length],
    ["messages", messages, messages.fates.length],
  ] as const;
  return parts
    .filter(([, , events]) => events > 0)
    .map(([name, block]) => dataElement(`class="${name}-block"`, pack(block)));
}

/** Gzip's own time stamp is zero in node, so that the same run gives the same page. */
export function pack(value: unknown): string {
  return gzipSync(stringifyJson(value)).toString("base64");
}
