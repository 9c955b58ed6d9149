/**
 * HTML of the leaderboard page.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import type { ScoreRule } from "./core/shared_scores.ts";
import { FORM_LABELS } from "./form_labels.ts";
import { html } from "../../ui/web/html.ts";
import { loadPageScript } from "../../ui/web/page_script.ts";
import { renderDocument } from "../../ui/web/page.ts";

/** Renders the leaderboard page for the node named `id`. */
export async function scoresPage(id: string, rule: ScoreRule): Promise<string> {
  const form = FORM_LABELS[rule];
  return renderDocument({
    kind: "scores",
    title: `Scores on ${id}`,
    style: readFileSync(new URL("page.css", import.meta.url), "utf8"),
    script: await loadPageScript(new URL("client/main.ts", import.meta.url)),
    allowed: { "connect-src": "'self'" },
    main: html`<main>
      <section aria-labelledby="title">
        <header>
          <h1 id="title">Leaderboard</h1>
          <p id="state" role="status">Connecting…</p>
        </header>
        <div class="controls">
          <input
            type="search"
            id="search"
            dir="auto"
            placeholder="Find a player"
            aria-label="Find a player"
          />
          <button type="button" id="top" aria-pressed="true">Top 100</button>
          <button type="button" id="around" aria-pressed="false">Around me</button>
          <a href="#form">${form.title}</a>
        </div>
        <table>
          <thead>
            <tr>
              <th scope="col" class="number">Rank</th>
              <th scope="col">Player</th>
              <th scope="col" class="number">Score</th>
            </tr>
          </thead>
          <tbody id="players"></tbody>
        </table>
        <p id="empty" hidden></p>
      </section>
      <aside>
        <form id="form" data-rule="${rule}">
          <h2>${form.title}</h2>
          <label>Player<input id="player" dir="auto" autocomplete="off" required /></label>
          <label
            ><span id="score-label">${form.score}</span
            ><input id="score" type="number" step="1" required
          /></label>
          <label id="token-label" hidden>
            Token<input id="token" type="password" autocomplete="off" />
          </label>
          <button>Save</button>
          <p id="answer" role="status"></p>
          <ul
            id="unconfirmed"
            tabindex="-1"
            aria-live="polite"
            aria-label="Unconfirmed scores"
          ></ul>
        </form>
        <section aria-labelledby="nodes-title">
          <h2 id="nodes-title">Nodes</h2>
          <ul id="nodes"></ul>
        </section>
      </aside>
    </main>`,
  });
}
