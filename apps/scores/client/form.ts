/**
 * The form that sets a score.
 *
 * @module
 */
import { find } from "../../../coordinator/ui/web/client/dom.ts";
import { ask, type ScoresBrowser } from "./browser.ts";

const PLAYER_KEY = "player";

/** @param changed Called when there is something new to show. */
export function listenToForm(browser: ScoresBrowser, changed: () => void): void {
  const [player, score, token, answer] = ["#player", "#score", "#token", "#answer"].map((each) =>
    find(browser, each),
  ) as [Field, Field, Field, Field];
  player.value = browser.localStorage.getItem(PLAYER_KEY) ?? "";
  player.addEventListener("input", changed);
  const tell = (text: string, isGood: boolean): void => {
    answer.textContent = text;
    answer.className = isGood ? "hint" : "failed";
  };
  const save = async (): Promise<void> => {
    const query = `playerId=${encodeURIComponent(player.value)}&score=${score.value}`;
    const headers = {
      // So the node knows its own page, whatever proxies do.
      "content-type": "application/json",
      ...(token.value !== "" && { authorization: `Bearer ${token.value}` }),
    };
    const response = await ask(browser, `update?${query}`, { method: "POST", headers });
    if (response.ok) {
      // Not always what was sent: scores may be added up, or the best one stands.
      const state = (await response.json()) as Record<string, { readonly score: number }>;
      const [[id, { score: now }]] = Object.entries(state) as [[string, { score: number }]];
      return tell(`${id} has ${now.toLocaleString("en-US")}`, true);
    }
    const { error } = (await response.json()) as { readonly error: string };
    const needsToken = response.status === 401;
    if (needsToken) find(browser, "#token-label").hidden = false;
    const wrongToken = token.value === "" ? "This needs the token" : "This is not the token";
    tell(needsToken ? wrongToken : error, false);
  };
  let isSaving = false;
  find(browser, "#form").addEventListener("submit", (event) => {
    event.preventDefault();
    // Points would be added twice by somebody who is impatient.
    if (isSaving) return;
    isSaving = true;
    browser.localStorage.setItem(PLAYER_KEY, player.value);
    save()
      .catch(() => tell("The node does not answer: look whether it is saved", false))
      .finally(() => void (isSaving = false));
  });
}

type Field = ReturnType<typeof find>;
