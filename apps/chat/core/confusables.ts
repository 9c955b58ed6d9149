/**
 * Maps confusable characters (homoglyphs) to the Latin letters they resemble.
 *
 * @module
 */

/**
 * Homoglyphs that Unicode normalization does not fold. Based on UTS #39, limited to modern scripts
 * and common decorative letters.
 */
const CONFUSABLES: Readonly<Record<string, string>> = {
  a: "ɑαΑаАᎪᴀ",
  b: "ɓƀβΒЬВвᏴʙ",
  c: "ϲсСҫᏟᴄƈ",
  d: "đĐðÐɖɗԁᎠᴅ",
  e: "εΕеЕєҽᎬᴇɛ",
  f: "ƒϝքꜰ",
  g: "ɡɠցԍᏀɢ",
  h: "ħĦΗнНһҺհᎻʜɦ",
  i: "ıɩɪιΙіІӏӀᎥɨ",
  j: "ϳјЈᎫᴊʝ",
  k: "κΚкКҝқᏦᴋƙ",
  l: "łŁᏞʟɭ",
  m: "ΜмМᎷᴍ",
  n: "ηΝոռɴŋɲ",
  o: "øØοΟσоОөօᎾᴏ",
  p: "ρΡрРᏢᴘƥ",
  q: "ԛզգ",
  r: "гяᎡʀɾɽ",
  s: "ѕЅꜱʂՏᏚ",
  t: "τΤтТŧᎢᴛƭ",
  u: "υսᴜʋմ",
  v: "νѵѴᏙᴠ",
  w: "ωѡԝԜᎳᴡɯա",
  x: "χΧхХҳ×",
  y: "γΥуУүҮʏƴყ",
  z: "ΖʐᴢᏃƶ",
};

/** First code points of the circled, squared and regional indicator alphabets. */
const ALPHABETS = [0x1f150, 0x1f170, 0x1f1e6];

/**
 * Combining accents and invisible characters. Other combining marks are kept because some scripts
 * use them as vowels.
 */
const IGNORED = /[\u0300-\u036f\p{Default_Ignorable_Code_Point}]/gu;

const latin = new Map(
  Object.entries(CONFUSABLES).flatMap(([letter, others]) =>
    Array.from(others, (other) => [other, letter] as const),
  ),
);
for (const first of ALPHABETS) {
  for (let i = 0; i < 26; i++) {
    latin.set(String.fromCodePoint(first + i), String.fromCodePoint(0x61 + i));
  }
}

/**
 * Lowercases text, strips accents, and maps homoglyphs and stylized letters to ASCII.
 *
 * @example
 * ```ts
 * import { foldText } from "./confusables.ts";
 * console.log(foldText("Ａlісé")); // alice
 * ```
 */
export function foldText(text: string): string {
  if (/^\p{ASCII}*$/u.test(text)) return text.toLowerCase();
  const plain = text.normalize("NFKD").replace(IGNORED, "");
  return Array.from(plain, (char) => latin.get(char) ?? char)
    .join("")
    .toLowerCase();
}
