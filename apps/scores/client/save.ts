/**
 * Sends a score to the node.
 *
 * @module
 */
import { request } from "./request.ts";

export type SaveOutcome =
  | { readonly kind: "saved"; readonly id: string; readonly total: number }
  | { readonly kind: "unauthorized" | "failed"; readonly error: string };

const MAY_BE_SAVED = "Check whether the score was saved.";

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
export async function save(playerId: string, score: number, token: string): Promise<SaveOutcome> {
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
  const query = new URLSearchParams({ playerId, score: String(score) });
  try {
    const response = await request(`update?${query}`, { method: "POST", headers });
    if (response.status === 401) return unauthorized;
    if (response.ok) {
      // With the sum and max rules, the stored score can differ from the submitted one.
      const state = (await response.json()) as Record<string, { readonly score: number }>;
      const [id, { score: total }] = Object.entries(state)[0]!;
      return { kind: "saved", id, total };
    }
    const { error } = (await response.json()) as { readonly error: string };
    // A write that the node could not persist may still take effect.
    return { kind: "failed", error: response.status === 503 ? `${error}. ${MAY_BE_SAVED}` : error };
  } catch {
    return { kind: "failed", error: `No response from the node. ${MAY_BE_SAVED}` };
  }
}
