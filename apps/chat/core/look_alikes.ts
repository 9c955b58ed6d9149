/**
 * Reads characters as people see them: the Latin letters that they look like.
 *
 * @module
 */

/**
 * Letters that Unicode does not call forms of the Latin ones, though they look like them (after UTS #39), as
 * far as they are in living scripts or in fonts that people write with.
 */
const LOOK_ALIKES: Readonly<Record<string, string>> = {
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

/** Letters in circles, in squares and of flags, each from A to Z. */
const ALPHABETS = [0x1f150, 0x1f170, 0x1f1e6];

/** Accents, and characters that nobody sees. Vowels of other scripts are marks, too, and stay. */
const UNSEEN = /[\u0300-\u036f\p{Default_Ignorable_Code_Point}]/gu;

const latin = new Map(
  Object.entries(LOOK_ALIKES).flatMap(([letter, others]) =>
    Array.from(others, (other) => [other, letter] as const),
  ),
);
for (const first of ALPHABETS) {
  for (let i = 0; i < 26; i++) {
    latin.set(String.fromCodePoint(first + i), String.fromCodePoint(0x61 + i));
  }
}

/**
 * What a text looks like: in lower case, without accents, wide and ornate letters as plain ones.
 *
 * @example
 * ```ts
 * import { seenAs } from "./look_alikes.ts";
 * console.log(seenAs("Ａlісé")); // alice
 * ```
 */
export function seenAs(text: string): string {
  if (/^\p{ASCII}*$/u.test(text)) return text.toLowerCase();
  const plain = text.normalize("NFKD").replace(UNSEEN, "");
  return Array.from(plain, (char) => latin.get(char) ?? char)
    .join("")
    .toLowerCase();
}
