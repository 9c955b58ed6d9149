/** Tests that a node that cannot be started is unusable input, and gets no verdict. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { hearsayInProcess } from "../../../cli/in_process.ts";
import { tempDirectory } from "../../../support/hearsay.ts";
import { REQUIRES_LINUX, REQUIRES_POSIX } from "../../../support/requirements.ts";

function run(content: string | Buffer, command = "test -w echo --node-count 2 --bin my-node.js") {
  const cwd = tempDirectory();
  mkdirSync(join(cwd, "sources"));
  writeFileSync(join(cwd, "my-node.js"), content, { mode: 0o755 });
  return hearsayInProcess(command.split(" "), { cwd });
}

function refusal(reason: string): object {
  return {
    code: 2,
    stdout: "",
    stderr: expect.stringMatching(`^hearsay: cannot run .*${reason}.*\n$`),
  };
}

describe("--bin", REQUIRES_POSIX, () => {
  test.each([
    ["#!/no/such/ruby\n", '"/no/such/ruby" in its #! line does not exist'],
    ["#!/etc/passwd\n", "is not executable"],
    ["#!/usr/bin/env no-such-ruby\n", "no-such-ruby"],
    ["#!/bin/sh\r\n", "CRLF"],
    ["#!/usr/bin/env sh\r\n", "CRLF"],
    ["#!/bin/sh\nexec no-such-java\n", "no-such-java"],
    ["print(1)\n", "does not start with a #! line"],
    ["", "the file is empty"],
    ["MZ\0\0", "not an executable for this system"],
  ])("refuses a file that contains %j", async (content, reason) => {
    expect(await run(content)).toMatchObject(refusal(reason));
  });

  test("refuses a binary for another processor", REQUIRES_LINUX, async () => {
    const binary = readFileSync("/bin/sh").fill(0xee, 18, 20);
    expect(await run(binary)).toMatchObject(refusal("not an executable for this system"));
  });

  test.each([
    ["sources", "is a directory"],
    ["my-node.js/below", "no such file"],
    ["node -- my-node.js", "so pass /.*/my-node.js instead of my-node.js"],
    ["node -- /no/such.js", "no such file: /no/such.js"],
  ])("refuses %s in glomers", async (bin, reason) => {
    expect(await run("", `glomers --only 1 --bin ${bin}`)).toMatchObject(refusal(reason));
  });

  test("gives a verdict on a program that starts and then crashes", async () => {
    expect(await run("#!/bin/sh\nread init\nexit 1\n")).toMatchObject({ code: 1 });
  });
});
