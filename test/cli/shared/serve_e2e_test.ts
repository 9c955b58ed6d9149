/** Tests that `hearsay serve` serves only the files in the results directory. */
import { spawn } from "node:child_process";
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { request } from "node:http";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";

import { serveCommand } from "../../../cli/run/watch.ts";
import { openStore, type StoredRun } from "../../../workbench/maelstrom/store.ts";
import { serveStore } from "../../../workbench/maelstrom/page/store_server.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDirectory } from "../../support/hearsay.ts";

interface ServedStore {
  readonly url: string;
  readonly dir: string;
  readonly run: StoredRun;
}

/**
 * Starts a server for a results directory that contains one run. Also creates a file outside that
 * directory, which must not be accessible.
 */
async function serveFixture(directory = tempDirectory()): Promise<ServedStore> {
  const dir = join(directory, "store");
  writeFileSync(join(directory, "secret.txt"), "secret");
  const run = await openStore(dir, { workload: "echo", seed: "7" }, new Date(0));
  await run.write("plan.json", '{"workload":"echo","seed":"7","nodes":["n0","n1"],"rate":5}');
  await run.write("results.json", '{"valid?":true,"net":{"servers":{"msgs-per-op":1.25}}}');
  await run.write("results.html", "<!doctype html><p>page");
  await run.write("node-logs/n0.html", "<script>alert(1)</script>");
  const server = await serveStore(dir, { port: 0, host: "127.0.0.1" });
  onTestFinished(() => server.close());
  return { url: server.url, dir, run };
}

/**
 * Sends an HTTP request without normalizing its path. `fetch` cannot be used because it resolves
 * `..` segments.
 */
function rawRequest(
  url: string,
  path: string,
  method = "GET",
): Promise<{ status: number; headers: Record<string, unknown>; text: string }> {
  const { port } = new URL(url);
  return new Promise((resolve, reject) => {
    const outgoing = request({ host: "127.0.0.1", port, path, method }, (response) => {
      let text = "";
      response.setEncoding("utf8").on("data", (data: string) => (text += data));
      response.on("end", () =>
        resolve({ status: response.statusCode!, headers: response.headers, text }),
      );
    });
    outgoing.on("error", reject).end();
  });
}

const RUN = "/echo/19700101T000000.000Z-7";

describe("run index", () => {
  test("lists each run's verdict, seed and statistics, with links to its result files", async () => {
    const { url } = await serveFixture();
    const { text } = await rawRequest(url, "/");
    const row = /<tbody>([^]*)<\/tbody>/.exec(text)![1]!.replaceAll(/<[^>]*>|\s+/g, " ");
    expect(row).toMatch(/valid +echo +1970-01-01 00:00:00 +7 +2 +5 .*1\.25/);
    const links = [...text.matchAll(/href="([^"]+)"/g)].map(([, href]) => href!);
    expect(links).toContain(`${RUN}/results.html`);
    expect((await rawRequest(url, `${RUN}/results.html`)).text).toBe("<!doctype html><p>page");
    expect((await rawRequest(url, `${RUN}/`)).text).toContain(`${RUN}/node-logs/"`);
    expect((await rawRequest(url, "/latest/results.html")).status).toBe(200);
  });

  test("filters runs by workload and verdict", async () => {
    const { url } = await serveFixture();
    const count = async (query: string): Promise<string> =>
      /(\d+ of \d+) run/.exec((await rawRequest(url, `/?${query}`)).text)![1]!;
    expect(await count("workload=echo&verdict=valid")).toBe("1 of 1");
    expect(await count("workload=kafka")).toBe("0 of 1");
    expect(await count("verdict=invalid")).toBe("0 of 1");
    expect(await count("workload=&verdict=")).toBe("1 of 1");
  });

  test("exposes verdict counts as Prometheus metrics", async () => {
    const { url } = await serveFixture();
    const { text, headers } = await rawRequest(url, "/metrics");
    expect(headers["content-type"]).toMatch(/^text\/plain; version=0\.0\.4/);
    expect(text).toContain('\nhearsay_tests{verdict="valid"} 1\n');
    expect(text).toContain('\nhearsay_tests{verdict="invalid"} 0\n');
  });

  test("escapes HTML in run metadata", async () => {
    const { url, run } = await serveFixture();
    await run.write("plan.json", '{"seed":"<img src=x onerror=alert(1)>"}');
    expect((await rawRequest(url, "/")).text).not.toContain("<img");
  });
});

describe("serveStore", () => {
  test.each([
    "/../secret.txt",
    "/echo/../../secret.txt",
    "/%2e%2e/secret.txt",
    "/..%2fsecret.txt",
    "/echo/%2e%2e%2f%2e%2e%2fsecret.txt",
    "/..%5csecret.txt",
    "/echo%00",
    "/%zz",
  ])("rejects a path that is malformed or outside the results directory: %s", async (path) => {
    const { url } = await serveFixture();
    const { status, text } = await rawRequest(url, path);
    expect(status).toBe(400);
    expect(text).not.toContain("secret<");
  });

  test("does not follow symlinks that point outside the results directory", async () => {
    const { url, dir } = await serveFixture();
    symlinkSync("../secret.txt", join(dir, "link"));
    symlinkSync("..", join(dir, "out"));
    mkdirSync(`${dir}-beside`);
    symlinkSync(`${dir}-beside`, join(dir, "beside"));
    for (const path of ["/link", "/out/secret.txt", "/out/", "/beside/"]) {
      expect((await rawRequest(url, path)).status).toBe(404);
    }
  });

  test("serves nothing outside a run's directory, even if the store is below one", async () => {
    const parent = join(tempDirectory(), RUN);
    mkdirSync(parent, { recursive: true });
    const { url, dir, run } = await serveFixture(parent);
    for (const name of ["key.json", "echo/key.json"])
      writeFileSync(join(dir, name), '{"seed":"canary"}');
    rmSync(join(run.path, "plan.json"));
    symlinkSync("../../key.json", join(run.path, "plan.json"));
    symlinkSync("..", join(dir, `${RUN}0`));
    const linked = [`${RUN}/plan.json`, `${RUN}0/key.json`];
    for (const path of ["/key.json", "/echo/", "/echo/key.json", ...linked])
      expect((await rawRequest(url, path)).status, path).toBe(404);
    expect((await rawRequest(url, "/")).text).not.toContain("canary");
  });

  test("serves node logs as sandboxed plain text regardless of extension", async () => {
    const { url } = await serveFixture();
    const { headers } = await rawRequest(url, `${RUN}/node-logs/n0.html`);
    expect(headers).toMatchObject({
      "content-type": "text/plain; charset=utf-8",
      "x-content-type-options": "nosniff",
    });
    expect(headers["content-security-policy"]).toMatch(/default-src 'none'.*; sandbox$/);
    expect((await rawRequest(url, "/")).headers["content-security-policy"]).not.toContain("unsafe");
  });

  test("allows only GET and HEAD", async () => {
    const { url } = await serveFixture();
    const head = await rawRequest(url, `${RUN}/results.html`, "HEAD");
    expect(head).toMatchObject({ status: 200, text: "", headers: { "content-length": "22" } });
    for (const method of ["POST", "PUT", "DELETE", "OPTIONS"]) {
      const { status, headers } = await rawRequest(url, "/", method);
      expect({ status, allow: headers["allow"] }).toEqual({ status: 405, allow: "GET, HEAD" });
    }
    expect((await rawRequest(url, "/nothing")).status).toBe(404);
  });

  test("fails when the port is in use or the results directory does not exist", async () => {
    const { url, dir } = await serveFixture();
    const port = Number(new URL(url).port);
    await expect(serveStore(dir, { port, host: "127.0.0.1" })).rejects.toThrow(
      /^cannot listen on 127\.0\.0\.1 port \d+: address already in use/,
    );
    await expect(serveStore(`${dir}/none`, { port: 0, host: "127.0.0.1" })).rejects.toThrow(
      /directory not found/,
    );
  });
});

describe("hearsay serve", () => {
  test("includes examples in its help text", () => {
    let help = "";
    serveCommand()
      .configureOutput({ writeOut: (text) => (help += text) })
      .outputHelp();
    expect(help).toMatch(/Examples:\n {2}hearsay serve\n/);
  });

  test("exits on Ctrl-C while a client is connected", async () => {
    const { dir } = await serveFixture();
    const file = join(import.meta.dirname, "../../../cli/run/watch.ts");
    const program = `import { serveCommand } from ${JSON.stringify(file)}; await serveCommand().parseAsync(["--store", ${JSON.stringify(dir)}, "--port", "0"], { from: "user" });`;
    const child = spawn(process.execPath, ["--input-type=module", "-e", program]);
    onTestFinished(() => void child.kill("SIGKILL"));
    let stdout = "";
    child.stdout.on("data", (data: Buffer) => (stdout += data.toString()));
    const ended = new Promise((resolve) => void child.once("close", resolve));
    await eventually(() => stdout.includes("until Ctrl-C"));
    const url = /http:\S+/.exec(stdout)![0];
    expect((await fetch(url)).status).toBe(200);
    child.kill("SIGINT");
    expect(await ended).toBe(0);
  });
});
