/** Tests validation of messages and names, and detection of confusable names. */
import { describe, expect, it } from "vitest";

import {
  NAME_BYTES_MAX,
  validateText,
  validateName,
  skeletonOf,
  TEXT_BYTES_MAX,
} from "../../../../apps/chat/core/text_rules.ts";

describe("validateText", () => {
  it.each([
    "hello",
    "👩🏽‍🚀 👨‍👩‍👧‍👦 ❤️‍🔥 👩‍❤️‍💋‍👨 1️⃣ 🇪🇺 🏴󠁧󠁢󠁥󠁮󠁧󠁿 🏴‍☠️",
    "Über naïve façades, Tiếng Việt, Ağrı",
    "re\u0301sume\u0301 in combined characters",
    "مرحبا، كيف حالك؟ هَٰذَا",
    "می‌خواهم",
    "שָׁלוֹם עֲלֵיכֶם",
    "בְּרֵאשִׁ֖ית בָּרָ֣א אֱלֹהִ֑ים",
    "नमस्ते क्षत्रिय श्री",
    "မြန်မာဘာသာ သုံးခြွှေ",
    "བོད་སྐད། ཧཱུྃ",
    "ไม่เป็นไร น้ำ",
    "한국어 日本語 葛󠄀城市 中文",
    "phone \u202a+49 30 1234\u202c and \u2068name\u2069",
    "a sign \u200f(שלום)\u200e beside it",
    "\\u202e <b>&amp;</b> `rm -rf` %s $(x)",
    "x".repeat(TEXT_BYTES_MAX),
  ])("accepts %j", (text) => {
    expect(validateText(text)).toBeUndefined();
  });

  it.each([
    ["", "not be blank"],
    [" \u200b\u3164\u2800\t", "not be blank"],
    ["a\nbob: I quit", "be one line without control characters, got U+000A at character 2"],
    ["\u001b[2J", "be one line without control characters, got U+001B at character 1"],
    ["a\u0000", "be one line without control characters, got U+0000 at character 2"],
    ["👋\u2028b", "be one line without control characters, got U+2028 at character 2"],
    ["a\u202egnp.exe", "not override text direction, got U+202E at character 2"],
    ["a \u2067b", "have balanced bidirectional control characters"],
    ["a \u2069b", "have balanced bidirectional control characters"],
    ["\u202aa\u2069", "have balanced bidirectional control characters"],
    ["a\u200b\u200c\u200d\u2060", "not contain hidden text, got U+200B at character 2"],
    ["a\u{e0061}b", "not contain hidden text, got U+E0061 at character 2"],
    ["Z" + "\u0301".repeat(9), "have at most 8 accents on a letter, got U+0301 at character 2"],
    ["a\ud83d", "be valid Unicode, got a lone surrogate"],
    [Buffer.from([0x61, 0xff]).toString(), "be valid UTF-8, got U+FFFD at character 2"],
    ["é".repeat(TEXT_BYTES_MAX / 2) + "!", "be at most 8192 bytes, got 8193"],
    ["x".repeat(2 ** 20), "be at most 8192 bytes, got 1048576"],
  ])("rejects %.20j", (text, rule) => {
    expect(validateText(text)).toBe(`message must ${rule}`);
  });
});

describe("validateName", () => {
  it.each([
    "alice",
    "Zoë O'Neil-Smith Jr.",
    "علی‌رضا",
    "שרה",
    "राम",
    "李小龍",
    "ジョン・スミス",
    "🦊 fox_7",
    "🏴󠁧󠁢󠁳󠁣󠁴󠁿 Ann",
    "x".repeat(NAME_BYTES_MAX),
  ])("accepts the name %j", (name) => {
    expect(validateName(name)).toBeUndefined();
  });

  it.each([
    ["", "not be blank"],
    [" alice", "not have leading, trailing or consecutive spaces"],
    ["al  ice", "not have leading, trailing or consecutive spaces"],
    [
      "alice:",
      `contain only letters, numbers, emoji, spaces, underscores, periods, apostrophes and hyphens, got ":"`,
    ],
    [
      "<b>",
      `contain only letters, numbers, emoji, spaces, underscores, periods, apostrophes and hyphens, got "<"`,
    ],
    [
      "al\u200fice",
      `contain only letters, numbers, emoji, spaces, underscores, periods, apostrophes and hyphens, got "\u200f"`,
    ],
    ["...", "contain a letter, number or emoji"],
    ["alice\u202e", "not override text direction, got U+202E at character 6"],
    ["x".repeat(NAME_BYTES_MAX + 1), "be at most 64 bytes, got 65"],
  ])("rejects the name %.20j", (name, rule) => {
    expect(validateName(name)).toBe(`name must ${rule}`);
  });
});

describe("skeletonOf", () => {
  it.each([
    ["alice", "ALICE"],
    ["alice", "аlісе"],
    ["alice", "ａｌｉｃｅ"],
    ["alice", "𝓪𝓵𝓲𝓬𝓮"],
    ["alice", "ᴀʟɪᴄᴇ"],
    ["alice", "🅰🅻🅸🅲🅴"],
    ["alice", "a1ice"],
    ["alice", "al\u200dice"],
    ["alice", "al.ice"],
    ["alice", "àlíĉe"],
    ["Alice", "AIice"],
    ["bob", "Вοb"],
    ["bob", "b0b"],
    ["mark", "rnark"],
    ["Анна", "Aнна"],
  ])("treats %s and %s as confusable", (name, impostor) => {
    expect(skeletonOf(impostor)).toBe(skeletonOf(name));
  });

  it.each([
    ["alice", "alina"],
    ["bob", "rob"],
    ["राम", "रीमा"],
    ["שרה", "שרית"],
    ["🦊", "🐺"],
    ["Anna", "Hannah"],
    ["bot1", "bot2"],
  ])("does not treat the names %s and %s as lookalikes", (name, other) => {
    expect(skeletonOf(other)).not.toBe(skeletonOf(name));
  });
});
