import { expect, test } from "vitest";

import { makeLogger } from "../../../lib/platform/logger.ts";

test("escapes all control characters without changing the logged value", () => {
  const host = "\u001b[2J\u009b2J\u007f";
  let line = "";
  makeLogger("info", {}, { write: (text) => void (line = text) }).info({ host });
  expect(line.trimEnd()).not.toMatch(/\p{Cc}/u);
  expect(JSON.parse(line)).toMatchObject({ host });
});
