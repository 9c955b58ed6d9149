/**
 * Sends a score to the node.
 *
 * @module
 */
import { formatThousands } from "../../../lib/format.ts";
import { ID_CHARACTERS_MAX, isPlayerId, newIdOf } from "../core/player.ts";
import type { ScoreRule } from "../core/shared_scores.ts";
import { FORM_LABELS } from "../form_labels.ts";
import { request } from "./request.ts";

/** A score as the user has entered it. */
export interface ScoreEntry {
  readonly player: string;
  readonly score: number;
  /** The rule that the form showed. A node with another rule refuses the score. */
  readonly rule: ScoreRule;
}

export type SaveOutcome =
  | { readonly kind: "saved"; readonly id: string; readonly total: number }
  | { readonly kind: "other-rule"; readonly rule: ScoreRule; readonly error: string }
  | { readonly kind: "unauthorized" | "failed"; readonly error: string };

const SCORE_MAX = formatThousands(Number.MAX_SAFE_INTEGER);

export const SCORE_RANGE = `from -${SCORE_MAX} to ${SCORE_MAX}`;

const MAY_BE_SAVED = "Check whether the score was saved.";

/** Returns what to change in a name that the node would refuse, or `undefined` if it is valid. */
export function nameErrorOf(name: string): string | undefined {
  if (isPlayerId(newIdOf(name))) return undefined;
  if (name === "") return "Enter a name.";
  if (name === "." || name === "..") return "Enter a name that is more than one or two dots.";
  return name.normalize().length > ID_CHARACTERS_MAX
    ? `Enter a name of at most ${ID_CHARACTERS_MAX} characters.`
    : "Enter a name without invisible characters.";
}

export function describeNewRule(rule: ScoreRule): string {
  return `The rule has changed: Save now ${FORM_LABELS[rule].effect}.`;
}

/**
 * Converts the value of a number field, such as `1e3` or `5.0`, to a score. Returns `undefined`
 * unless it is exactly a safe integer.
 */
export function scoreOf(text: string): number | undefined {
  const [, whole = "", fraction = "", exponent = "0"] =
    /^-?(\d*)\.?(\d*)(?:e(.+))?$/i.exec(text) ?? [];
  // `Number` would round away a fraction that it cannot represent.
  const decimals = (whole + fraction).slice(Math.max(0, whole.length + Number(exponent)));
  return Number.isSafeInteger(Number(text)) && !/[1-9]/.test(decimals) ? Number(text) : undefined;
}

/** Submits a score once. Never rejects. @param token Empty if the user has given none. */
export async function save(
  { player, score, rule }: ScoreEntry,
  token: string,
): Promise<SaveOutcome> {
  const unauthorized = {
    kind: "unauthorized",
    error: token === "" ? "Token required" : "Invalid token",
  } as const;
  // A header cannot hold other characters.
  if (/[^ -\xff]/.test(token)) return unauthorized;
  const headers = {
    // Send JSON so that the request passes the CSRF check even if a proxy rewrites the Host header.
    "content-type": "application/json",
    ...(token !== "" && { authorization: `Bearer ${token}` }),
  };
  const query = new URLSearchParams({ playerId: player, score: String(score), merge: rule });
  try {
    const response = await request(`update?${query}`, { method: "POST", headers });
    if (response.status === 401) return unauthorized;
    if (response.ok) {
      // With the sum and max rules, the stored score can differ from the submitted one.
      const state = (await response.json()) as Record<string, { readonly score: number }>;
      const [id, { score: total }] = Object.entries(state)[0]!;
      return { kind: "saved", id, total };
    }
    const { error, merge } = (await response.json()) as { error: string; merge?: ScoreRule };
    if (merge !== undefined)
      return { kind: "other-rule", rule: merge, error: `Not saved. ${describeNewRule(merge)}` };
    return { kind: "failed", error: describeRefusal(response.status, error, rule) };
  } catch {
    return { kind: "failed", error: `No response from the node. ${MAY_BE_SAVED}` };
  }
}

/** Explains an error of the API, whose own message is written for programmers. */
function describeRefusal(status: number, error: string, rule: ScoreRule): string {
  // The form has checked the name and the score, which leaves only their total.
  if (status === 400 && rule === "sum") return `Not saved. The total must be ${SCORE_RANGE}.`;
  if (status === 429) return "Not saved. Too many scores at once; wait a second and try again.";
  if (status === 507) return "Not saved. The leaderboard has no room for another player.";
  // A write that the node could not persist may still take effect.
  if (status >= 500) return `The node cannot store scores right now. ${MAY_BE_SAVED}`;
  // Only the operator can fix the others, such as a read-only node, and needs the reason.
  return `Not saved. The node refuses scores from this page. Tell its operator: “${error}”.`;
}
