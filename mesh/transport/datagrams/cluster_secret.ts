/**
 * The text format of encryption keys. Key files and the `keys` option share it, so the same text
 * always gives the same key.
 *
 * @module
 */
import { InvalidValueError } from "../../../lib/errors.ts";

/** Minimum passphrase length. Shorter passphrases can be brute-forced. */
export const PASSPHRASE_LENGTH_MIN = 12;

/** Matches a comment that fills a line or follows a secret. */
const COMMENT = /^\s*#.*|\s#(\s.*)?$/s;

/**
 * Lines that are not secrets. Any one key grants full access, so a predictable line must never be
 * accepted as a passphrase.
 */
const INVALID_LINES: readonly (readonly [pattern: RegExp, problem: string])[] = [
  [/(?!\t)[\p{Cc}\p{Cf}\uFFFD]/u, "is not printable UTF-8 text"],
  [/-{4} ?(BEGIN|END) |^ssh-\w+ /, "belongs to a PEM or SSH key"],
  // The lookahead exempts base64 and base64url, which can start with "//" or "--".
  [
    /^(?![\w+/-]{32,}=*$)(\/[/*]|--|==|;|<!--|[*%]\s)|\s#|^[\p{P}\p{S}\s]+$/u,
    'looks like a comment, but comments must start with "# "',
  ],
  [/^[\w"-]+:\s|:$|^\[.*\]$|^(export )?[A-Z_]+=[^=]/, "looks like a heading or a setting"],
];

/** 32 random bytes in hexadecimal, as from `hearsay mesh keygen`, or in padded base64. */
const GENERATED_KEY = /^([\da-f]{64}|[\w+/-]{43}=)$/i;

/** Marks a line as a passphrase. It is not part of the secret. */
const PASSPHRASE_LABEL = /^passphrase:\s+/;

/**
 * Returns the secrets in `text`, one per line, without comments and surrounding whitespace.
 * A note looks just like a passphrase, so each of several lines must be a generated key or have the label.
 *
 * @throws InvalidValueError if a line is not a secret. The message never quotes the line.
 */
export function parseSecrets(text: string): string[] {
  const lines = text.split(/\r\n?|\n/).map((line) => line.replace(COMMENT, "").trim());
  const secrets = lines.map((line) => line.replace(PASSPHRASE_LABEL, ""));
  const isAlone = secrets.filter((secret) => secret !== "").length === 1;
  for (const [index, secret] of secrets.entries()) {
    const [, problem] = INVALID_LINES.find(([pattern]) => pattern.test(secret)) ?? [];
    if (problem !== undefined)
      throw new InvalidValueError(`invalid secret: line ${index + 1} ${problem}`);
  }
  const doubtful = lines.findIndex(
    (line) => line !== "" && !GENERATED_KEY.test(line) && !PASSPHRASE_LABEL.test(line),
  );
  if (!isAlone && doubtful !== -1)
    throw new InvalidValueError(
      `invalid secret: line ${doubtful + 1} is not a generated key, and not the only line; start it with "# " if it is a note, or with "passphrase: " if it is a secret`,
    );
  return secrets.filter((secret) => secret !== "");
}

/**
 * Returns the passphrase in one element of `keys`, which may be the text of a key file.
 *
 * @throws InvalidValueError unless `text` contains exactly one passphrase of sufficient length.
 */
export function parsePassphrase(text: string): string {
  const [passphrase = "", ...others] = parseSecrets(text);
  if (others.length > 0)
    throw new InvalidValueError(
      `cluster passphrase must be a single line, got ${others.length + 1}: pass each key separately`,
    );
  if (passphrase.length >= PASSPHRASE_LENGTH_MIN) return passphrase;
  const note = text.includes("#") ? " (excluding comments)" : "";
  throw new InvalidValueError(
    `cluster passphrase must be at least ${PASSPHRASE_LENGTH_MIN} characters, got ${passphrase.length}${note}`,
  );
}
