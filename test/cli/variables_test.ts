/** Tests the warnings about mistyped environment variables. */
import { globSync, readFileSync } from "node:fs";
import type { Command } from "commander";
import { expect, test } from "vitest";

import { createProgram } from "../../cli/main.ts";
import { describeUnknownVariables } from "../../cli/variables.ts";

test.for([
  ["HEARSAY_LOS", "HEARSAY_LOSS"],
  ["HEARSAY_loss", "HEARSAY_LOSS"],
  ["HEARSAY_SECRETFILE", "HEARSAY_SECRET_FILE"],
  ["HEARSAY_SECRET_FILE_PATH", "HEARSAY_SECRET_FILE"],
  ["HEARSAY_KILL_EVERY_MS", "HEARSAY_KILL_EVERY"],
  ["HEARSAY_QUIET_MS", "HEARSAY_QUIET_PERIOD"],
  ["HEARSAY_REDIS_URL", "HEARSAY_REDIS"],
  ["HEARSAY_ROBOT", "HEARSAY_ROBOTS"],
  ["HEARSAY_CONTROL", "--control"],
] as const)("for %s, suggests %s", async ([name, intended]) => {
  expect(
    await describeUnknownVariables({ [name]: "5" }, ["--robots", "--loss", "--control"]),
  ).toEqual([expect.stringContaining(`${name} (did you mean ${intended}?)`)]);
});

test("names a variable that resembles none, without its value", async () => {
  expect(await describeUnknownVariables({ HEARSAY_BANANA: "private", OTHER: "1" })).toEqual([
    "ignoring unknown variable HEARSAY_BANANA",
  ]);
});

test("accepts the variables that Kubernetes injects for a service", async () => {
  const env = {
    HEARSAY_PORT: "tcp://10.0.0.1:80",
    HEARSAY_SERVICE_HOST: "10.0.0.1",
    HEARSAY_REDIS_SERVICE_PORT_CLIENT: "6379",
    HEARSAY_MESH_PORT_8081_UDP_ADDR: "10.0.0.2",
  };
  expect(await describeUnknownVariables(env)).toEqual([]);
});

test("accepts every variable of the commands, the sources and the Compose files", async () => {
  const variablesOf = ({ options, commands }: Command): string[] => [
    ...options.flatMap(({ envVar }) => envVar ?? []),
    ...commands.flatMap(variablesOf),
  ];
  const files = globSync([
    "{apps,bin,cli,coordinator,lab,workbench,lib,redis,results,robots}/**/*.{ts,mjs}",
    "*.yml",
  ]);
  const mentioned = files.flatMap(
    (file) => readFileSync(file, "utf8").match(/HEARSAY_(?!SOME_NAME)[A-Z_]+/g) ?? [],
  );
  const names = [...variablesOf(await createProgram()), ...mentioned];
  expect(names).toContain("HEARSAY_REDIS_PORT");
  expect(
    await describeUnknownVariables(Object.fromEntries(names.map((name) => [name, "x"]))),
  ).toEqual([]);
});
