import { dirname, join } from "node:path";
import { expect, it } from "vitest";
import { runProgram } from "../../../workbench/programs/run.ts";
import { withRuntime } from "../../../workbench/programs/runtime/mod.ts";
import { seeds } from "../../support/runs.ts";
import { outputOf, writeProgram } from "./programs.ts";

/** Runs `write`, ends the host within `delayMs`, and collects what "file" then holds, per seed. */
async function contentsAfter(fault: "crash" | "powerCut", write: string, delayMs = 0, minMs = 0) {
  const main = writeProgram({
    "main.mjs": `import fs from "node:fs";
      const syncDirectory = () => fs.fsyncSync(fs.openSync("."));
      if (fs.existsSync("started"))
        console.log(fs.existsSync("file") ? fs.readFileSync("file", "latin1") : "no file");
      else { fs.writeFileSync("started", ""); syncDirectory(); ${write} }`,
  });
  const contents = new Set<string>();
  await withRuntime(async () => {
    for (let seed = 1; seed <= 20; seed++) {
      const run = await runProgram(
        async (sim) => {
          await sim.host("a", main);
          await sim.sleep(minMs + sim.random() * delayMs);
          sim[fault]("a");
          await sim.restart("a");
        },
        { seed: String(seed) },
      );
      contents.add(outputOf(run).join());
    }
  });
  return [...contents].sort();
}

it("keeps unsynced writes across a crash", async () => {
  expect(await contentsAfter("crash", `fs.writeFileSync("file", "text")`)).toEqual(["text"]);
});

it("can crash between the truncation and the write of writeFile", async () => {
  const write = `fs.writeFileSync("file", "old"); fs.writeFile("file", "new", () => {})`;
  expect(await contentsAfter("crash", write, 2)).toEqual(["", "new", "old"]);
});

it("loses or tears unsynced data in a power cut", async () => {
  const write = `fs.writeFileSync("file", "a longer text"); syncDirectory()`;
  const contents = await contentsAfter("powerCut", write);
  expect(contents).toEqual(expect.arrayContaining(["", "a longer text"]));
  expect(contents.length).toBeGreaterThan(2);
});

it("can lose a synced file in a power cut until its directory is synced", async () => {
  const write = `fs.writeFileSync("new", "text", { flush: true }); fs.renameSync("new", "file");`;
  expect(await contentsAfter("powerCut", write)).toEqual(["no file", "text"]);
  expect(await contentsAfter("powerCut", `${write} syncDirectory()`)).toEqual(["text"]);
});

it("writes unsynced data and names back after 30 s, and not earlier", async () => {
  const write = `fs.mkdirSync("new"); fs.writeFileSync("new/file", "text");
    fs.renameSync("new/file", "file")`;
  expect(await contentsAfter("powerCut", write, 0, 30_001)).toEqual(["text"]);
  expect((await contentsAfter("powerCut", write, 0, 29_990)).length).toBeGreaterThan(2);
});

it("keeps the old writes of a file whose recent ones a power cut loses", async () => {
  const write = `fs.writeFileSync("file", "old");
    setTimeout(() => fs.appendFileSync("file", "new"), 20_000)`;
  const contents = await contentsAfter("powerCut", write, 0, 31_000);
  expect(contents).toEqual(expect.arrayContaining(["old", "oldnew"]));
  expect(contents.filter((text) => !text.startsWith("old"))).toEqual([]);
});

it("keeps the synced files of a renamed directory across a power cut", async () => {
  const main = writeProgram({
    "main.mjs": `import fs from "node:fs"; const names = fs.readdirSync(".", { recursive: true });
      if (names.length > 0) console.log(names.join(), fs.readFileSync("c/b/file", "utf8"));
      else {
        fs.mkdirSync("a/b", { recursive: true }); fs.writeFileSync("a/b/file", "text", { flush: true });
        fs.renameSync("a", "c");
      }`,
  });
  for (const seed of seeds(5, 50)) {
    const run = await runProgram(
      async (sim) => {
        await sim.host("a", main);
        sim.powerCut("a");
        await sim.restart("a");
      },
      { seed },
    );
    expect(outputOf(run)).toEqual([`c,${join("c/b")},${join("c/b/file")} text`]);
  }
});

it("gives each host its own /tmp, which a restart keeps", async () => {
  const main = writeProgram({
    "main.cjs": `const fs = require("fs"); const tmp = require("os").tmpdir();
      fs.writeFileSync(fs.mkdtempSync(tmp + "/hearsay-simulated-") + "/file", "");
      console.log(fs.readdirSync(tmp).length);`,
  });
  const run = await runProgram(
    async (sim) => {
      await sim.host("a", main);
      await sim.host("b", main, { env: { TMPDIR: "/scratch" } });
      await sim.restart("a");
    },
    { seed: "1" },
  );
  expect(outputOf(run)).toEqual(["1", "1", "2"]);
});

it("creates the initial files once, and durably", async () => {
  const main = writeProgram({
    "main.cjs": `const fs = require("fs"); process.loadEnvFile();
      console.log(process.env.A, process.env.B, fs.readFileSync("/etc/app/key", "hex"));
      fs.writeFileSync(".env", "A=2", { flush: true });`,
  });
  const files = { ".env": "A=1\nB=file", "/etc/app/key": new Uint8Array([255]) };
  const run = await runProgram(
    async (sim) => {
      await sim.host("a", main, { files, env: { B: "env" }, dataDirectory: "/srv/app" });
      sim.powerCut("a");
      await sim.restart("a");
    },
    { seed: "1" },
  );
  expect(outputOf(run)).toEqual(["1 env ff", "2 env ff"]);
});

it.for([
  [{ a: "", "a/b": "" }, 'cannot create the file "a"'],
  [{ a: "", "/data/a": "" }, 'cannot create the file "a"'],
  [{ ".": "" }, 'cannot create the file "."'],
  [{ a: 1 as never }, "strings or Uint8Arrays"],
] as const)("rejects the initial files %j", async ([files, message]) => {
  const { failure } = await runProgram((sim) => sim.host("a", "a.js", { files }), { seed: "1" });
  expect(String(failure?.error)).toContain(message);
});

it("writes nothing after process.exit, even in a finally block", async () => {
  const write = `try { process.exit() } finally { fs.writeFileSync("file", "text") }`;
  expect(await contentsAfter("crash", write)).toEqual(["no file"]);
});

it("reads real files below readOnly and node_modules, and prints descriptors 1 and 2", async () => {
  const main = writeProgram({
    "main.cjs": `const fs = require("fs");
      fs.writeSync(1, fs.readFileSync(__dirname + "/node_modules/a/text") + "\\n");
      fs.writeSync(2, fs.readdirSync(__dirname + "/static") + "\\n");
      fs.createReadStream(__dirname + "/static/page").on("data", (data) => console.log(\`\${data}\`));`,
    "node_modules/a/text": "package",
    "static/page": "content",
  });
  const readOnly = [join(dirname(main), "static")];
  for (const dataDirectory of ["/var/lib/app", dirname(main)]) {
    const run = await runProgram(
      (sim) => sim.host("a", main, { readOnly, dataDirectory }).then(() => sim.sleep(20)),
      { seed: "1" },
    );
    expect(outputOf(run)).toEqual(["package", "page", "content"]);
  }
});

it("keeps the flushed writes of a mesh across a power cut, and locks its directory", async () => {
  const mesh = new URL("../../../mesh/mod.ts", import.meta.url);
  const main = writeProgram({
    "main.mjs": `import { Mesh } from "${mesh.href}";
      const mesh = await Mesh.open({ id: "a", dir: "mesh" });
      await Mesh.open({ id: "a", dir: "mesh" }).catch((error) => console.log(error.code));
      console.log(mesh.get("key")); mesh.set("key", "value"); await mesh.flush();`,
  });
  for (const seed of seeds(2, 50)) {
    const run = await runProgram(
      async (sim) => {
        await sim.host("a", main);
        sim.powerCut("a");
        await sim.restart("a");
      },
      { seed },
    );
    const locked = expect.stringContaining("LOCKED") as string;
    expect(outputOf(run)).toEqual([locked, "undefined", locked, "value"]);
  }
});
