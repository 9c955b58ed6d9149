/** Tests building and invalidating the cached robot bundle. */
import { chmod, mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterEach, beforeEach, describe, expect, test } from "vitest";

import { RobotBundle } from "../../../coordinator/host/robot_bundle.ts";
import { prepareRobotProgram, robotProgram } from "../../../coordinator/host/robot_program.ts";
import { REQUIRES_PERMISSIONS } from "../../support/requirements.ts";

const ROOT = join(import.meta.dirname, "../../..");

let root: string;

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "hearsay-bundle-"));
  for (const directory of ["robots", "redis", "lib", "proto/gen"]) {
    await mkdir(join(root, directory), { recursive: true });
  }
  await source("robots/word.ts", `export const word: string = "first";`);
  await source("proto/gen/wire.js", `export const wire = "wire";`);
  await source(
    "robots/main.ts",
    `import { word } from "./word.ts";
     import { wire } from "../proto/gen/wire.js";
     export const text: string = word + " " + wire;`,
  );
});
afterEach(() => rm(root, { recursive: true, force: true }));

function source(path: string, code: string): Promise<void> {
  return writeFile(join(root, path), code);
}

async function readExport(bundle: RobotBundle): Promise<unknown> {
  const module = (await import(pathToFileURL(bundle.path).href)) as { text: unknown };
  return module.text;
}

describe("RobotBundle", () => {
  test("bundles the program into one file and leaves no temporary files", async () => {
    const bundle = new RobotBundle(root);
    expect(bundle.exists).toBe(false);
    await bundle.build();
    expect(bundle.exists).toBe(true);
    expect(await readExport(bundle)).toBe("first wire");
    expect(await readdir(join(root, ".cache/robot"))).toHaveLength(1);
  });

  test("replaces the old bundle with a new one when a source file changes", async () => {
    const old = new RobotBundle(root);
    await old.build();
    await source("robots/word.ts", `export const word: string = "second";`);
    const bundle = new RobotBundle(root);
    expect(bundle.exists).toBe(false);
    await bundle.build();
    expect(await readExport(bundle)).toBe("second wire");
    expect(old.exists).toBe(false);
  });

  test("changes the bundle path after npm packages are installed", async () => {
    const old = new RobotBundle(root);
    await mkdir(join(root, "node_modules"));
    await source("node_modules/.package-lock.json", "{}");
    expect(new RobotBundle(root).path).not.toBe(old.path);
  });

  test("does not rebuild an existing bundle", async () => {
    const bundle = new RobotBundle(root);
    await bundle.build();
    await writeFile(bundle.path, "// kept");
    await bundle.build();
    await new RobotBundle(root).build();
    expect(await readFile(bundle.path, "utf8")).toBe("// kept");
  });

  test("produces one complete bundle from concurrent builds", async () => {
    const bundles = Array.from({ length: 8 }, () => new RobotBundle(root));
    await Promise.all(bundles.map((bundle) => bundle.build()));
    expect(await readExport(bundles[0]!)).toBe("first wire");
    expect(await readdir(join(root, ".cache/robot"))).toHaveLength(1);
  });
});

describe("RobotBundle build failures", () => {
  test("the build fails on a syntax error and succeeds once the error is fixed", async () => {
    await source("robots/word.ts", "export const word: string = ;");
    await expect(new RobotBundle(root).build()).rejects.toThrow(/word\.ts/);
    expect(new RobotBundle(root).exists).toBe(false);
    await source("robots/word.ts", `export const word: string = "third";`);
    const bundle = new RobotBundle(root);
    await bundle.build();
    expect(await readExport(bundle)).toBe("third wire");
  });

  test("fails to build the bundle if a project source file uses import.meta", async () => {
    await source("robots/word.ts", `export const word: string = import.meta.dirname;`);
    await expect(new RobotBundle(root).build()).rejects.toThrow("import.meta");
  });

  test("fails to build when the cache path is a file instead of a directory", async () => {
    await mkdir(join(root, ".cache"));
    await writeFile(join(root, ".cache/robot"), "not a directory");
    await expect(new RobotBundle(root).build()).rejects.toThrow("EEXIST");
  });

  test("fails to build when the repository is read-only", REQUIRES_PERMISSIONS, async () => {
    await chmod(root, 0o555);
    await expect(new RobotBundle(root).build()).rejects.toThrow("EACCES");
    await chmod(root, 0o755);
  });
});

describe("robotProgram", () => {
  test("bundles the real robot sources and uses the bundle once it exists", async () => {
    // Use a separate root to avoid sharing `.cache` with other tests.
    for (const directory of ["robots", "redis", "lib", "proto/gen"]) {
      await rm(join(root, directory), { recursive: true });
      await symlink(join(ROOT, directory), join(root, directory), "junction");
    }
    await symlink(join(ROOT, "node_modules"), join(root, "node_modules"), "junction");
    const bundle = new RobotBundle(root);
    await bundle.build();
    expect((await readFile(bundle.path, "utf8")).length).toBeGreaterThan(100_000);
    await prepareRobotProgram();
    expect(robotProgram().args.at(-1)).toMatch(/\.cjs$/);
  });
});
