/** Tests how a machine without a running Redis gets one. Scripts on PATH imitate its tools. */
import { execFile, execFileSync, spawn, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { createServer, type RequestListener, type Server } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { type AddressInfo, connect } from "node:net";
import { basename, dirname, join } from "node:path";
import { pipeline } from "node:stream";
import { promisify } from "node:util";
import { describe, expect, it, onTestFinished, vi } from "vitest";

import { REDIS_IMAGE } from "../../../redis/server/container.ts";
import { hasOldRedisPackage } from "../../../redis/server/debian_packages.ts";
import { type FindOptions, findRedis, type FoundRedis } from "../../../redis/server/find.ts";
import { noRedisMessage } from "../../../redis/server/no_redis.ts";
import { VALKEY } from "../../../redis/server/source_release.ts";
import { findOnPath } from "../../../lib/platform/executable.ts";
import { PACKAGE_ROOT } from "../../../lib/platform/paths.ts";
import { createSelfSignedCertificate } from "../../support/certificate.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { isAlive } from "../../support/processes.ts";
import { openRedis, redisScript } from "../../support/redis.ts";
import { LONG } from "../../support/runs.ts";

const OLD_SERVER = "echo Redis server v=6.0.16 sha=00000000:0";
/** A tool that never finishes. It records the PID of its child next to itself. */
const HANG = 'sleep 600 & echo $! >"$0.new"; mv "$0.new" "$0.pid"; wait';
const COMPILER = { make: "exit 1", cc: "exit 1" };
const WRONG_HASH = `must be ${VALKEY.sha256}, got`;

/** A machine with an empty cache, whose PATH has only the given scripts. */
class Machine {
  readonly bin = tempDirectory();
  readonly cacheDir = join(tempDirectory(), "my café");
  readonly lines: string[] = [];
  readonly #env: NodeJS.ProcessEnv;

  constructor(scripts: Record<string, string>, env: NodeJS.ProcessEnv = {}) {
    for (const [name, body] of Object.entries(scripts)) writeScript(join(this.bin, name), body);
    this.#env = {
      ...env,
      PATH: this.bin,
      HEARSAY_REDIS_PRIVATE: "1",
      HEARSAY_REDIS: "",
      REDIS_URL: "",
    };
  }

  /** Returns a copy of the real machine on which `tool` is the only source of Redis. */
  static withOnly(tool: string): Machine {
    const machine = new Machine({}, process.env);
    const sources = /^(apt-get|(micro)?mamba|conda|docker|podman|make|(redis|valkey)-.*)$/;
    const directories = process.env["PATH"]!.split(":").filter((each) => existsSync(each));
    for (const name of new Set(directories.flatMap((each) => readdirSync(each)))) {
      const target = findOnPath(name, process.env);
      const link = join(machine.bin, name);
      if (target && !existsSync(link) && (name === tool || !sources.test(name)))
        symlinkSync(target, link);
    }
    return machine;
  }

  get cached(): string[] {
    return existsSync(this.cacheDir) ? readdirSync(this.cacheDir) : [];
  }

  async find(options: Partial<FindOptions> = {}): Promise<FoundRedis> {
    const log = (line: string): void => void this.lines.push(line);
    const found = await findRedis({ env: this.#env, cacheDir: this.cacheDir, log, ...options });
    onTestFinished(found.stop);
    return found;
  }

  failure(options?: Partial<FindOptions>): Promise<string> {
    return this.find(options).then(
      ({ source }) => expect.unreachable(source),
      (error: Error) => error.message,
    );
  }

  /** Searches in a child process, which prints the server's directory or the error, and then waits. */
  findInChild(env: NodeJS.ProcessEnv = {}) {
    const script = `
      import { findRedis } from "./redis/server/find.ts";
      const options = { env: process.env, cacheDir: process.argv[1], log() {} };
      console.log(await findRedis(options).then((found) => found.access.directory, String));
      process.stdin.resume();`;
    for (const name of ["rm", "sleep"]) {
      if (!existsSync(join(this.bin, name)))
        symlinkSync(findOnPath(name, process.env)!, join(this.bin, name));
    }
    const child = spawn(process.execPath, ["--input-type=module", "-e", script, this.cacheDir], {
      cwd: PACKAGE_ROOT,
      env: { ...this.#env, ...env },
    });
    onTestFinished(() => void child.kill("SIGKILL"));
    return { child, output: once(child.stdout, "data").then(([data]) => String(data).trim()) };
  }
}

function writeScript(path: string, body: string): string {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `#!/bin/sh\nPATH="${process.env["PATH"]}"\n${body}\n`, { mode: 0o755 });
  return path;
}

/** Returns a conda client that installs the script `server`. */
function conda(server = redisScript()): string {
  const path = writeScript(join(tempDirectory(), "valkey-server"), server);
  return `until [ "$1" = --prefix ]; do shift; done; mkdir -p "$2/bin"; cp "${path}" "$2/bin"`;
}

/** Listens on loopback until the test finishes, and returns `host:port`. */
async function listen(server: Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

describe("the order of sources", () => {
  it.each(["micromamba", "mamba", "conda"])("uses %s, and then the cache alone", async (client) => {
    const machine = new Machine({ [client]: conda() });
    expect((await machine.find()).source).toContain("(conda-forge)");
    expect(machine.lines).toEqual([
      expect.stringContaining(`Fetching one into ${machine.cacheDir}`),
      `Downloading Valkey from conda-forge with ${client}…`,
    ]);
    expect((await machine.find({ allowDownload: false })).source).toContain("(cached)");
  });

  it("prefers valkey-server on PATH, but skips it if it is too old", async () => {
    const machine = new Machine({ "valkey-server": OLD_SERVER, "redis-server": redisScript() });
    expect((await machine.find()).source).toContain("redis-server");
    expect(machine.lines).toEqual(["Cannot get Redis from PATH: Redis 6.0.16 is older than 6.2"]);
  });

  it("starts a server that would exit because of a missing locale", async () => {
    vi.stubEnv("LC_ALL", "en_DE.UTF-8");
    const machine = new Machine({
      "redis-server": `[ "$LC_ALL" = C ] || exit 1; ${redisScript()}`,
    });
    expect((await machine.find()).private).toBe(true);
  });

  it("offers no redis-cli command if there is no client", async () => {
    const machine = new Machine({ "redis-server": redisScript(), sh: 'exec sh "$@"' });
    vi.stubEnv("PATH", machine.bin);
    expect((await machine.find()).access).toMatchObject({ cliCommand: undefined });
  });

  it.each([
    ["missing", undefined],
    ["too old", OLD_SERVER],
    ["unable to start", "echo v=8.0.0"],
  ])("serves concurrent first runs if the cached server is %s", async (_, server) => {
    const machine = new Machine({ conda: conda() });
    if (server) writeScript(join(machine.cacheDir, "redis/usr/bin/redis-server"), server);
    await Promise.all([machine.find(), machine.find(), machine.find()]);
    expect(machine.cached).toEqual(["redis"]);
  });

  it("tries every source and gives the reason for each failure on one line", async () => {
    const machine = new Machine({
      micromamba: "echo solving; echo critical no network; echo bye; exit 1",
      conda: conda("echo v=8.0.0; echo illegal instruction"),
      docker: "echo the daemon is not running; exit 1",
      podman: '[ "$1" = ps ] || { echo cannot "$1"; exit 1; }',
      ...COMPILER,
      "xcode-select": "echo no developer directory; exit 2",
    });
    expect((await machine.failure()).split("; ").slice(1)).toEqual([
      "PATH: not found",
      "cache: not found",
      "apt: not found",
      "conda: micromamba failed: critical no network",
      "conda: cannot start a private Redis server: illegal instruction",
      "Docker or Podman: docker failed: the daemon is not running",
      "Docker or Podman: podman failed: cannot pull",
      "make: xcode-select failed: no developer directory)",
    ]);
    expect(machine.cached).toEqual([]);
  });

  it("neither caches nor recommends a package that is too old", async () => {
    const old = writeScript(join(tempDirectory(), "redis-server"), OLD_SERVER);
    const machine = new Machine({
      "apt-get": 'touch "$(dirname "$2")/cache/archives/redis.deb"',
      "dpkg-deb": `mkdir -p "$3/usr/bin"; cp "${old}" "$3/usr/bin"`,
    });
    expect(await machine.failure()).toMatch(/install build-essential.*apt: .* is older than 6.2/);
    expect(machine.cached).toEqual([]);
    expect(hasOldRedisPackage("ID=linuxmint\nUBUNTU_CODENAME=jammy\n")).toBe(true);
    expect(hasOldRedisPackage("ID=ubuntu\nUBUNTU_CODENAME=noble\n")).toBe(false);
  });

  it.each([
    ['echo "E: cannot $5"; exit 1', "failed: E: cannot update"],
    ['[ "$5" = update ]', "failed: exit code 1"],
    ['[ -s "$2" ] && [ -d "$(dirname "$2")/lists/partial" ]', "downloaded nothing"],
  ])("reports the first failure of apt (%#)", async (script, reason) => {
    const machine = new Machine({ "apt-get": script, "dpkg-deb": "" });
    expect(await machine.failure()).toContain(`apt: apt-get ${reason}`);
  });

  it("reports the output of a container that cannot start", async () => {
    const machine = new Machine({ docker: 'echo no space; [ "$1" = ps ] || [ "$1" = pull ]' });
    expect(await machine.failure()).toContain("private Redis server: no space");
    expect(machine.lines.slice(1, 3)).toEqual([
      "Starting Redis with docker…",
      `Downloading ${REDIS_IMAGE}…`,
    ]);
  });

  it("gives up on a silent tool, but not on a slow one", async () => {
    const slow = `for i in $(seq 25); do echo .; sleep 0.1; done; ${conda()}`;
    const machine = new Machine({ mamba: HANG, conda: slow }, { HEARSAY_DOWNLOAD_TIMEOUT: "2s" });
    await machine.find();
    expect(machine.lines[2]).toContain("mamba made no progress for 2");
    const pid = Number(readFileSync(join(machine.bin, "mamba.pid"), "utf8"));
    await eventually(() => !isAlive(pid));
  });

  it("starts a container with one command that needs no Compose file", async () => {
    // This engine runs the container's command directly, on loopback.
    const { bin } = new Machine({ "redis-server": redisScript() });
    const machine = new Machine({
      podman: `[ "$1" = run ] || exit 0; echo "$@" >"$0.args"
        until [ "$1" = -c ]; do shift; done; PATH="${bin}:$PATH" exec sh "$@" --bind 127.0.0.1`,
    });
    const { url, source, stop } = await machine.find({ privatePassword: "hunter2" });
    expect(source).toContain("(podman container)");
    const args = readFileSync(join(machine.bin, "podman.args"), "utf8");
    expect(args).toMatch(/--rm .*--publish 127.0.0.1:/);
    expect(args).not.toContain("hunter2");
    expect(await machine.failure({ url: url.replace(":hunter2@", "") })).toContain("password");
    await stop();
    expect(await machine.failure({ url })).toContain("connection refused");
  });

  it("reports a compiler's error rather than the command before it", async () => {
    const machine = new Machine({
      conda: "echo cc -Werror a.c; echo a.c: error: no stdio.h; exit 1",
    });
    expect(await machine.failure()).toContain("failed: a.c: error: no stdio.h");
  });

  it("explains how to write a percent sign in a proxy's password", async () => {
    const machine = new Machine(COMPILER, {
      HEARSAY_REDIS_MIRROR: "http://127.0.0.1:1",
      HTTP_PROXY: "http://a:100%@127.0.0.1:1",
    });
    expect(await machine.failure()).toContain('HTTP_PROXY must encode "%" as "%25"');
  });

  it("rejects an invalid timeout", async () => {
    const machine = new Machine({}, { HEARSAY_DOWNLOAD_TIMEOUT: "soon" });
    await expect(machine.find()).rejects.toMatchObject({ exitCode: 2 });
  });

  it.each(["SIGINT", "SIGKILL"] as const)("leaves no file or process after %s", async (signal) => {
    const machine = new Machine({ conda: `${conda()}; ${HANG}` });
    const { child } = machine.findInChild();
    const pidFile = join(machine.bin, "conda.pid");
    await eventually(() => existsSync(pidFile));
    expect(machine.cached).toHaveLength(1);
    child.kill(signal);
    await eventually(() => machine.cached.length === 0);
    await eventually(() => !isAlive(Number(readFileSync(pidFile, "utf8"))));
  });
});

describe("the source release", () => {
  it("unpacks, builds and installs an archive that has the expected hash", async () => {
    const cwd = tempDirectory();
    const name = `valkey-${VALKEY.version}`;
    writeScript(join(cwd, name, "src/source"), redisScript());
    execFileSync("tar", ["-czf", "archive", name], { cwd });
    const archive = readFileSync(join(cwd, "archive"));
    const sha256 = createHash("sha256").update(archive).digest("hex");
    vi.spyOn(VALKEY as { sha256: string }, "sha256", "get").mockReturnValue(sha256);
    const mirror = await listen(createServer((_, reply) => reply.end(archive)));
    const make = '[ "$3$CFLAGS" = CC=cc ] && cp source valkey-server && touch valkey-cli';
    const machine = new Machine(
      { cc: "", tar: 'exec tar "$@"', make },
      { HEARSAY_REDIS_MIRROR: `http://${mirror}`, CFLAGS: "-bad" },
    );
    await machine.find();
    expect(readdirSync(join(machine.cacheDir, "redis/bin")).sort()).toEqual([
      "valkey-cli",
      "valkey-server",
    ]);
    expect(machine.lines).toContain("Compiling Valkey, which is needed only once…");
  });

  it("needs a compiler", async () => {
    expect(await new Machine({ make: "" }).failure()).toContain("make: no C compiler found");
  });

  it.each<[string, RequestListener, string]>([
    ["corrupt", (_, reply) => reply.end("other"), WRONG_HASH],
    ["missing", (_, reply) => reply.writeHead(404).end(), "HTTP status 404"],
    ["truncated", (_, reply) => reply.write("half", () => reply.destroy()), "closed early"],
    ["stalled", (_, reply) => reply.write("half"), "no progress for"],
    ["unanswered", () => {}, "no progress for"],
    ["oversized", (_, reply) => reply.end(Buffer.alloc(33e6)), "too large"],
    ["looping", (_, reply) => reply.writeHead(302, { location: "/" }).end(), "too many redirects"],
  ])("refuses a download that is %s and caches nothing", async (_, listener, reason) => {
    const machine = new Machine(COMPILER, {
      HEARSAY_REDIS_MIRROR: `http://user:hunter2@${await listen(createServer(listener))}`,
      HEARSAY_DOWNLOAD_TIMEOUT: reason === "no progress for" ? "300ms" : "",
    });
    expect(await machine.failure()).toContain(reason);
    expect(machine.lines.join()).not.toContain("hunter2");
    expect(machine.cached).toEqual([]);
  });

  it.each([
    ["", true],
    ["27.0.0.1,127.0.0.1:2", true],
    ["example.com, 127.0.0.1", false],
    ["127.0.0.1:1", false],
    ["*", false],
  ])("with NO_PROXY=%j, uses HTTP_PROXY: %s", async (NO_PROXY, isUsed) => {
    const urls: unknown[] = [];
    const HTTP_PROXY = await listen(
      createServer(({ url }, reply) => reply.end(`${urls.push(url)}`)),
    );
    const HEARSAY_REDIS_MIRROR = "http://127.0.0.1:1/valkey/";
    await new Machine(COMPILER, { HEARSAY_REDIS_MIRROR, HTTP_PROXY, NO_PROXY }).failure();
    expect(urls).toEqual(isUsed ? [`${HEARSAY_REDIS_MIRROR}${VALKEY.version}.tar.gz`] : []);
  });

  it("follows a redirect through HTTPS_PROXY and checks the certificate", async (context) => {
    const { cert, key } = createSelfSignedCertificate(
      context,
      "DNS:github.com,DNS:codeload.github.com",
    );
    const origin = createTlsServer(
      { cert: readFileSync(cert), key: readFileSync(key) },
      ({ headers }, reply) => {
        if (headers.host === "github.com")
          reply.writeHead(302, { location: "https://codeload.github.com/" });
        reply.end("other");
      },
    );
    const port = Number((await listen(origin)).split(":")[1]);
    const tunnels: string[] = [];
    const proxy = createServer().on("connect", ({ url, headers }, socket) => {
      tunnels.push(`${url} ${headers["proxy-authorization"]}`);
      socket.write("HTTP/1.1 200 OK\r\n\r\n");
      pipeline(socket, connect(port, "127.0.0.1"), socket, () => {});
    });
    const machine = new Machine(COMPILER, {
      HTTPS_PROXY: `http://me:p%40ss@${await listen(proxy)}`,
    });
    expect(await machine.findInChild({ NODE_EXTRA_CA_CERTS: cert }).output).toContain(WRONG_HASH);
    const login = `Basic ${btoa("me:p@ss")}`;
    expect(tunnels).toEqual([`github.com:443 ${login}`, `codeload.github.com:443 ${login}`]);
    expect(await machine.failure()).toMatch(/through the proxy 127.*self.signed certificate/);
  });
});

describe("without any source", () => {
  it.each([
    ["darwin", "brew", "brew install valkey"],
    ["linux", "apt-get", "sudo apt-get install redis-server"],
    ["linux", "dnf", "sudo dnf install valkey"],
    ["linux", "pacman", "sudo pacman -S valkey"],
    ["linux", "apk", "sudo apk add valkey"],
    ["linux", "zypper", "sudo zypper install valkey"],
    ["linux", "snap", "sudo snap install redis"],
    ["win32", "winget", "winget install Docker.DockerDesktop"],
  ] as const)("suggests the documented command on %s with %s", (platform, manager, command) => {
    const env = { PATH: new Machine({ [manager]: "" }).bin };
    const message = noRedisMessage([], {
      env,
      platform,
      allowDownload: true,
      hasOldPackage: false,
    });
    expect(message.match(/`.*`/)?.[0]).toBe(`\`${command}\``);
    expect(readFileSync(join(PACKAGE_ROOT, "docs/install.md"), "utf8")).toContain(command);
  });

  it("runs the tests that need no Redis, and fails the others with the install command", async () => {
    // A copy of the project has an empty cache. Directories that do not locate it can be links.
    const copy = tempDirectory();
    for (const name of readdirSync(PACKAGE_ROOT).filter((each) => !each.startsWith("."))) {
      const from = join(PACKAGE_ROOT, name);
      const to = join(copy, name);
      if (["test", "vitest.config.ts"].includes(name)) cpSync(from, to, { recursive: true });
      else symlinkSync(from, to);
    }
    const args = ["node_modules/vitest/vitest.mjs", "run", "smoke/robots", "lib/format_test"];
    const env = { PATH: new Machine({ dnf: "" }).bin, NO_COLOR: "1" };
    await expect(
      promisify(execFile)(process.execPath, args, { cwd: copy, env }),
    ).rejects.toMatchObject({
      stdout: expect.stringContaining("1 failed | 1 passed"),
      stderr: expect.stringContaining("sudo dnf install valkey"),
    });
  });
});

it("finds docker.exe on Windows, and not the shell script next to it", () => {
  const { bin } = new Machine({ docker: "", "docker.exe": "" });
  expect(findOnPath("docker", { Path: bin }, "win32")).toBe(join(bin, "docker.exe"));
});

it("uses the same image as docker-compose.yml", () => {
  const compose = readFileSync(join(PACKAGE_ROOT, "docker-compose.yml"), "utf8");
  expect(compose).toContain(`image: ${basename(REDIS_IMAGE)}`);
});

describe("real sources", LONG, () => {
  it.for(["apt-get", "micromamba", "make"])(
    "gets a server and a client with %s",
    async (tool, context) => {
      if (findOnPath(tool, process.env) === undefined) context.skip(`requires ${tool}`);
      if (tool === "apt-get" && hasOldRedisPackage()) context.skip("the package is too old");
      const machine = Machine.withOnly(tool);
      const { access } = await machine
        .find({ privatePassword: "hunter2" })
        .catch((error: Error) => {
          const isOffline = /cannot download https:\/\/github.com\S+: (?!HTTP status 404)/.test(
            error.message,
          );
          if (isOffline) context.skip("requires access to github.com, or HEARSAY_REDIS_MIRROR");
          throw error;
        });
      expect(String(execFileSync("sh", ["-c", `${access!.cliCommand} eval "return 7" 0`]))).toBe(
        "7\n",
      );
      expect(machine.cached).toEqual(["redis"]);
    },
  );

  it.for(["docker", "podman"])("leaves no %s container behind", async (engine, context) => {
    if (spawnSync(engine, ["ps"]).status !== 0) context.skip(`requires ${engine}`);
    const exists = (directory: string): boolean =>
      existsSync(directory) || execFileSync(engine, ["ps", "--all"]).includes(basename(directory));
    const machine = Machine.withOnly(engine);
    const { url, access, stop } = await machine.find({ privatePassword: "hunter2" });
    await (await openRedis(url)).set("key", "value");
    expect(String(execFileSync("sh", ["-c", `${access!.cliCommand} get key`]))).toBe("value\n");
    expect(await machine.failure({ url: url.replace(":hunter2@", "") })).toContain("password");
    await stop();
    expect(exists(access!.directory)).toBe(false);

    const { child, output } = machine.findInChild();
    const directory = await output;
    expect(exists(directory)).toBe(true);
    child.kill("SIGKILL");
    await eventually(() => !exists(directory));
  });
});
