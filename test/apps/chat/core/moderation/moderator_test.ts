/**
 * Tests that the moderator detects obfuscated profanity and accepts harmless text in many
 * languages.
 */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";

import { Moderator } from "../../../../../apps/chat/core/moderation/moderator.ts";
import { readWords } from "../../../../../apps/chat/core/moderation/words.ts";
import { TEXT_BYTES_MAX } from "../../../../../apps/chat/core/text_rules.ts";

const moderator = new Moderator();

/** Returns the text after censoring, or the reason it was rejected. */
function outcomeOf(text: string, checker = moderator): string {
  const verdict = checker.check(text);
  if (verdict.kind === "pass") return text;
  return verdict.kind === "censored" ? verdict.text : verdict.reason;
}

describe("Moderator with profanity", () => {
  it.each([
    // Undisguised profanity, both on its own and inside other words.
    ["oh shit", "oh ****"],
    ["what a motherfucker", "what a mother****er"],
    ["such bullshit", "such ********"],
    ["You ASSHOLE!", "You *******!"],
    ["don't be a dick", "don't be a ****"],
    // Repeated letters.
    ["fuuuuuck", "********"],
    ["shiiiiit", "********"],
    ["biiitchhhh", "**********"],
    // Digits and symbols substituted for letters.
    ["sh1t", "****"],
    ["$h!t happens", "**** happens"],
    ["b1tch", "*****"],
    ["a55hole", "*******"],
    ["f*ck", "****"],
    // Separators between letters.
    ["s h i t", "*******"],
    ["s.h.i.t", "*******"],
    ["that is s - h - i - t, man", "that is *************, man"],
    ["f_u_c_k you", "******* you"],
    ["f u c k", "*******"],
    ["s h 1 t", "*******"],
    ["fu ck you", "***** you"],
    // Full-width, stylized and enclosed letters.
    ["ｓｈｉｔ", "****"],
    ["𝓼𝓱𝓲𝓽", "****"],
    ["ꜱʜɪᴛ", "****"],
    ["ⓢⓗⓘⓣ", "****"],
    ["🅂🄷🄸🅃", "****"],
    ["🇸🇭🇮🇹", "****"],
    // Accents and invisible characters.
    ["fück", "****"],
    ["s\u0336h\u0336i\u0336t\u0336", "*******\u0336"],
    ["s\u200bh\u200bi\u200bt", "*******"],
    ["sh\u00adit", "*****"],
    // Homoglyphs from other scripts.
    ["ѕһіt", "****"],
    ["fυсk", "****"],
    ["ВІТСН", "*****"],
  ])("censors %s", (text, censored) => {
    expect(outcomeOf(text)).toBe(censored);
  });

  it.each(["nigger", "N1GG3R", "n i g g e r", "ching chong"])("rejects the slur %s", (text) => {
    const reason = `message must not contain ${JSON.stringify(text)}`;
    expect(moderator.check(`you ${text}`)).toEqual({ kind: "rejected", reason });
  });
});

describe("Moderator with harmless text", () => {
  it.each([
    // Places and names.
    "Scunthorpe, Penistone, Lightwater and Clitheroe",
    "Sussex, Essex and Middlesex",
    "Shitterton in Dorset, Twatt in Orkney, Bitche in Lorraine, Assen in Drenthe",
    "Arsenal against Hancock, Hitchcock, Dickinson and Cockburn",
    "Moby Dick by Herman Melville",
    "Harshit and Sheila Dikshit",
    "Ngọc Bích",
    "Fukushima and Fukuoka",
    "FCK gegen FK Partizan",
    // English.
    "my assistant will assess the classic bass in class",
    "a document on cumulative circumstances",
    "the pen is mightier than the sword",
    "push it and finish it",
    "a blue tit and a cockatoo on a cocktail",
    "analysis of an analogue canal",
    "therapist, grapes and drapes",
    "a feckless, niggardly Shiite",
    "kung fu",
    "it costs 455 or 4.55, at 4:55",
    "he snigger-laughed at the peacock's shuttlecock",
    "a chink in the armour",
    "where to find help after a rape",
    // German.
    "Der Kanal ist dicht, das Dickicht dicker als gedacht",
    "ein Abo für die Analphabeten",
    "Fockmast, Wankelmotor und Verdickung",
    // French.
    "je suis en retard, des carottes râpées",
    "l'assemblée s'assoit, un canard",
    // Spanish, Portuguese, Italian, Catalan.
    "un gato negro y el panal",
    "o semestre, assim como o analfabeto e as compras",
    "lui fu un asso, l'annuso",
    "la setmana i l'assegurança",
    // Swedish, Norwegian, Danish, Dutch.
    "till slut är det slut, beslutet är avslutat",
    "sluttet fagforeningen seg til dykkerne?",
    "afslutningen på kanalen",
    "een kikker in het kanaal",
    // Harmless phrases in Latin, Romanian, Indonesian, Vietnamese, Japanese, Turkish and Polish.
    "summa cum laude, annus mirabilis",
    "cum ești?",
    "nggak, tunggu hingga tinggal satu",
    "bị cúm",
    "tabemashita, matte shite kudasai",
    "sıkıntı yok, şikayet",
    "fakt, że się spiszę",
    // Other scripts.
    "Привет, как дела? Рассказ о сосиске и тётке",
    "Τίτλος και κανάλι",
    "שלום חברים",
    "مرحبا بالجميع",
    "你好，吃饭了吗？",
    "こんにちは",
    "안녕하세요",
    "नमस्ते",
    "👩🏽‍🚀 🇩🇪🇫🇷 ❤️",
  ])("accepts %s", (text) => {
    expect(outcomeOf(text)).toBe(text);
  });
});

describe("Moderator with a custom word list", () => {
  const custom = new Moderator(
    readWords(`
      # Example list for a school
      censor h3ck
      censor god*
      reject free  money
      reject *coin
      allow penis
      allow shit happens
    `),
  );

  it.each([
    ["what the h3ck", "what the ****"],
    ["heckler", "heckler"],
    ["goood goddess, good", "***** *******, good"],
    ["FREE: MONEY", 'message must not contain "FREE: MONEY"'],
    ["buy bitcoin now", 'message must not contain "bitcoin"'],
    ["the penis of a shithead", "the penis of a ********"],
    ["shit happens", "shit happens"],
  ])("moderating %j with custom rules yields %j", (text, outcome) => {
    expect(outcomeOf(text, custom)).toBe(outcome);
  });

  it("lets custom rules override the default allowlist", () => {
    expect(outcomeOf("kung fu", new Moderator(readWords("censor fu")))).toBe("kung **");
  });

  it.each(["forbid heck", "censor", "reject **"])("rejects the malformed line %j", (line) => {
    expect(() => readWords(`\n${line}`)).toThrow(
      `word list line 2 must be 'censor WORD', 'reject WORD' or 'allow WORD', got ${JSON.stringify(line)}`,
    );
  });
});

const PIECES = [
  "fuck",
  "shit",
  "s h i t",
  " ",
  "a",
  "ass",
  "ﷺ",
  "👋🏽",
  "1",
  "$",
  "penistone",
  "\u200b",
];

it("censored text passes a second moderation check", async () => {
  await fc.assert(
    fc.property(fc.array(fc.constantFrom(...PIECES), { maxLength: 30 }), (pieces) => {
      const verdict = moderator.check(pieces.join(""));
      if (verdict.kind !== "censored") return;
      expect(moderator.check(verdict.text)).toEqual({ kind: "pass" });
    }),
  );
});

it("moderates maximum-length messages made of repeated patterns", () => {
  for (const piece of [
    "x",
    "fuck",
    "a ",
    "1",
    "a1",
    "s h i t, ok ",
    "penistone ",
    "Ж",
    "\u{fdfa}",
  ]) {
    const text = piece.repeat(TEXT_BYTES_MAX / Buffer.byteLength(piece));
    const expected = /fuck|s h/.test(piece) ? "censored" : "pass";
    expect(moderator.check(text).kind).toBe(expected);
  }
});

it("rejects an oversized message without scanning it", () => {
  const reason = "message must be at most 8192 bytes, got 1048576";
  expect(moderator.check("a b ".repeat(2 ** 18))).toEqual({ kind: "rejected", reason });
});
