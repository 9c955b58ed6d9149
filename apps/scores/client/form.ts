/**
 * Score submission form.
 *
 * @module
 */
import { find } from "../../../ui/web/client/dom.ts";
import { request } from "./request.ts";

const PLAYER_KEY = "player";

/**
 * Attaches the form's event handlers.
 *
 * @param onChange Called when the leaderboard needs a refresh.
 */
export function listenToForm(onChange: () => void): void {
  const player = find("#player", HTMLInputElement);
  const score = find("#score", HTMLInputElement);
  const token = find("#token", HTMLInputElement);
  const status = find("#answer");
  player.value = localStorage.getItem(PLAYER_KEY) ?? "";
  player.addEventListener("input", onChange);
  const showStatus = (text: string, isOk: boolean): void => {
    status.textContent = text;
    status.className = isOk ? "hint" : "failed";
  };
  const save = async (): Promise<void> => {
    const query = `playerId=${encodeURIComponent(player.value)}&score=${score.value}`;
    const headers = {
      // Send JSON so that the request passes the CSRF check even if a proxy rewrites the Host
      // header.
      "content-type": "application/json",
      ...(token.value !== "" && { authorization: `Bearer ${token.value}` }),
    };
    const response = await request(`update?${query}`, { method: "POST", headers });
    if (response.ok) {
      // With the sum and max rules, the stored score can differ from the submitted one.
      const state = (await response.json()) as Record<string, { readonly score: number }>;
      const [[id, { score: now }]] = Object.entries(state) as [[string, { score: number }]];
      return showStatus(`${id} has ${now.toLocaleString("en-US")}`, true);
    }
    const { error } = (await response.json()) as { readonly error: string };
    const needsToken = response.status === 401;
    if (needsToken) find("#token-label").hidden = false;
    const tokenError = token.value === "" ? "Token required" : "Invalid token";
    showStatus(needsToken ? tokenError : error, false);
  };
  let isSaving = false;
  find("#form").addEventListener("submit", (event) => {
    event.preventDefault();
    // Ignore double submits, which would add points twice.
    if (isSaving) return;
    isSaving = true;
    localStorage.setItem(PLAYER_KEY, player.value);
    save()
      .catch(() =>
        showStatus("No response from the node. Check whether the score was saved.", false),
      )
      .finally(() => void (isSaving = false));
  });
}
