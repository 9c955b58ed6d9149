import { fstatSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import { LogFile } from "../../../coordinator/results/log_file.ts";
import { tempDirectory } from "../../support/hearsay.ts";

test("appends until it is closed, and then leaves a reused descriptor alone", () => {
  const path = join(tempDirectory(), "log");
  const first = new LogFile(path, "info", {});
  first.logger.info({ event: "first" });
  first.close();
  expect(() => fstatSync(first.fd)).toThrow("EBADF");
  const second = new LogFile(path, "info", {});
  first.write("late\n");
  first.close();
  second.write("second\n");
  second.close();
  expect(readFileSync(path, "utf8")).toMatch(/"first"\}\nsecond\n$/);
});
