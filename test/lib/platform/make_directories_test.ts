/** Tests recursive directory creation. */
import { statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";

import { makeDirectories } from "../../../lib/platform/make_directories.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { REQUIRES_LINUX, REQUIRES_POSIX } from "../../support/requirements.ts";

describe("makeDirectories()", () => {
  // Windows has no permission bits.
  it(
    "creates missing directories with the given mode and accepts existing ones",
    REQUIRES_POSIX,
    () => {
      const path = join(tempDirectory(), "a", "b", "c");
      for (let i = 0; i < 2; i++) makeDirectories(path, 0o700);
      for (const each of [path, join(path, "..")]) expect(statSync(each).mode & 0o777).toBe(0o700);
    },
  );

  it("throws if a parent path is a file rather than a directory", () => {
    const file = join(tempDirectory(), "file");
    writeFileSync(file, "");
    expect(() => makeDirectories(join(file, "below"))).toThrow(
      process.platform === "win32" ? "ENOENT" : "ENOTDIR",
    );
  });

  it("throws instead of hanging when asked to create a directory in /proc", REQUIRES_LINUX, () => {
    expect(() => makeDirectories("/proc/nope/below")).toThrow("ENOENT");
    expect(() => makeDirectories("/proc/self/nope")).toThrow("ENOENT");
  });
});
