/** Tests that key files, token files and the `keys` option agree on what is a secret. */
import { generateKeyPairSync } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";

import { readKeys, readToken } from "../../../cli/shared/key_file.ts";
import { InvalidValueError, Mesh } from "../../../mesh/mod.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { simulateMesh } from "../../support/simulated_mesh.ts";

const KEY = "correct horse battery#staple";
const GENERATED = "0123456789abcdef".repeat(4);
const PEM = generateKeyPairSync("ed25519").publicKey.export({ type: "spki", format: "pem" });

function fileWith(content: string | Uint8Array): string {
  const path = join(tempDirectory(), "secret");
  writeFileSync(path, content);
  return path;
}

it.each([
  ["the label of a passphrase", `passphrase: ${KEY}\n`],
  ["a final newline", `${KEY}\n`],
  ["comment lines", `# the cluster key\n${KEY}\n  #the-previous-key\n`],
  ["a trailing comment", `${KEY}\t# added in March`],
  ["a byte order mark and CRLF", `\uFEFF# the cluster key\r\n\r\n${KEY}\r\n`],
  ["CR line endings", `# the cluster key\r${KEY}\r`],
])("ignores %s", async (_, text) => {
  expect(readKeys(fileWith(text))).toEqual([KEY]);
  expect(readToken(fileWith(text))).toBe(KEY);
  await simulateMesh(async (sim) => {
    const a = await sim.open("a", { keys: [KEY] });
    await sim.open("b", { keys: [text], seeds: ["a"] });
    await sim.until(() => a.status().alive === 1);
  });
});

it.each([
  ["a PEM file", `# the cluster key\n${PEM}`, "line 2 belongs to a PEM"],
  ["an SSH public key", "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5 ann", "or SSH key"],
  ["a binary file", Buffer.alloc(32, 0xfe), "UTF-8 text"],
  ["UTF-16", Buffer.from(`\uFEFF${KEY}\r\n`, "utf16le"), "UTF-8 text"],
  ["UTF-16 without a byte order mark", Buffer.from(KEY, "utf16le"), "UTF-8 text"],
  ["a comment after a zero-width space", "\u200B# the cluster key", "not printable UTF-8"],
  ["a JavaScript comment", "// the cluster key", "looks like a comment"],
  ["an INI comment", "; the cluster key", "looks like a comment"],
  ["an ambiguous trailing comment", `${KEY} #1`, "looks like a comment"],
  [
    "a note above a key",
    `key of the production cluster\n${GENERATED}`,
    "line 1 is not a generated",
  ],
  ["a note without spaces", `${GENERATED}\n\nrotated-2026-03-01`, "line 3 is not a generated"],
  ["a note beside a passphrase", `key of the shop\n${KEY}`, "line 1 is not a generated"],
  ["a separator line", "-".repeat(40), "looks like a comment"],
  ["a heading", "The production key:", "looks like a heading"],
  ["YAML", "apiVersion: v1", "or a setting"],
  ["an environment file", "NODE_ENV=production", "or a setting"],
  ["a comment without a secret", "# the cluster key", /contains no|got 0 \(excluding comments/],
])("refuses %s", async (_, content, problem) => {
  expect(() => readKeys(fileWith(content))).toThrow(problem);
  expect(() => readToken(fileWith(content))).toThrow(problem);
  await expect(Mesh.open({ keys: [String(content)] })).rejects.toThrow(problem);
});

it.each(["//", "--"])("accepts a base64 key that starts with %s", (prefix) => {
  const key = `${prefix}${"A".repeat(41)}=`;
  expect(readKeys(fileWith(key))).toEqual([key]);
});

it("accepts several secrets only in a key file", async () => {
  const text = `${GENERATED}\npassphrase: ${KEY}\n`;
  expect(readKeys(fileWith(text))).toEqual([GENERATED, KEY]);
  expect(() => readToken(fileWith(text))).toThrow("expected one token, got 2");
  await expect(Mesh.open({ keys: [text] })).rejects.toThrow(InvalidValueError);
});
