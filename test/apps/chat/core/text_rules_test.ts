/**
 * Goal: whatever people write passes, what deceives is refused in one line, and impostors are noticed.
 */
import { describe, expect, it } from "vitest";

import {
  NAME_BYTES_MAX,
  refusalOf,
  refusalOfName,
  skeletonOf,
  TEXT_BYTES_MAX,
} from "../../../../apps/chat/core/text_rules.ts";

describe("a message", () => {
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
  ])("may be %j", (text) => {
    expect(refusalOf(text)).toBeUndefined();
  });

  it.each([
    ["", "have something to read: got nothing"],
    [" \u200b\u3164\u2800\t", "have something to read: got nothing"],
    ["a\nbob: I quit", "be one line without control characters: got U+000A at character 2"],
    ["\u001b[2J", "be one line without control characters: got U+001B at character 1"],
    ["a\u0000", "be one line without control characters: got U+0000 at character 2"],
    ["👋\u2028b", "be one line without control characters: got U+2028 at character 2"],
    ["a\u202egnp.exe", "not turn the direction of letters: got U+202E at character 2"],
    ["a \u2067b", "end each change of direction: got one that goes on"],
    ["a \u2069b", "end each change of direction: got one that goes on"],
    ["\u202aa\u2069", "end each change of direction: got one that goes on"],
    ["a\u200b\u200c\u200d\u2060", "not hide text: got U+200B at character 2"],
    ["a\u{e0061}b", "not hide text: got U+E0061 at character 2"],
    ["Z" + "\u0301".repeat(9), "have at most 8 accents on a letter: got U+0301 at character 2"],
    ["a\ud83d", "be valid Unicode: got half a character"],
    [Buffer.from([0x61, 0xff]).toString(), "be valid UTF-8: got U+FFFD at character 2"],
    ["é".repeat(TEXT_BYTES_MAX / 2) + "!", "have at most 8192 bytes: got 8193"],
    ["x".repeat(2 ** 20), "have at most 8192 bytes: got 1048576"],
  ])("must not be %.20j", (text, rule) => {
    expect(refusalOf(text)).toBe(`cannot say this because a message must ${rule}`);
  });
});

describe("a name", () => {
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
  ])("may be %j", (name) => {
    expect(refusalOfName(name)).toBeUndefined();
  });

  it.each([
    ["", "have something to read: got nothing"],
    [" alice", "have no spaces around it, nor two in a row"],
    ["al  ice", "have no spaces around it, nor two in a row"],
    ["alice:", `consist of letters, numbers, emoji, spaces and _ . ' -: got ":"`],
    ["<b>", `consist of letters, numbers, emoji, spaces and _ . ' -: got "<"`],
    ["al\u200fice", `consist of letters, numbers, emoji, spaces and _ . ' -: got "\u200f"`],
    ["...", "have a letter, a number or an emoji: got none"],
    ["alice\u202e", "not turn the direction of letters: got U+202E at character 6"],
    ["x".repeat(NAME_BYTES_MAX + 1), "have at most 64 bytes: got 65"],
  ])("must not be %.20j", (name, rule) => {
    expect(refusalOfName(name)).toBe(`cannot take this name because a name must ${rule}`);
  });
});

describe("names that look alike", () => {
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
  ])("%s and %s have one skeleton", (name, impostor) => {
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
  ])("%s and %s have two", (name, other) => {
    expect(skeletonOf(other)).not.toBe(skeletonOf(name));
  });
});
