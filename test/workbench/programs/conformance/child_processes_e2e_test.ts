import { execFile } from "node:child_process";
import { dirname } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { runProgram } from "../../../../workbench/programs/run.ts";
import { outputOf, writeProgram } from "../programs.ts";
import { REQUIRES_LINUX } from "../../../support/requirements.ts";

/** The start of every script. `log` prints JSON, and `ended` resolves with the arguments of `close`. */
const PRELUDE = `import { execFile, fork, spawn } from "node:child_process";
  import { once } from "node:events"; import fs from "node:fs"; import net from "node:net";
  import { text } from "node:stream/consumers"; import { promisify } from "node:util";
  import { setTimeout as sleep } from "node:timers/promises";
  const [CHILD, GRANDCHILD] = ["child", "grandchild"].map((name) => import.meta.dirname + "/" + name + ".mjs");
  const log = (...values) => console.log(JSON.stringify(values));
  const ended = (child) => new Promise((resolve) => child.on("close", (...args) => resolve(args)));
  const next = async (emitter) => (await once(emitter, "message"))[0];
  const attempt = (action) => { try { return action(); } catch (error) { return error.code; } };
  const stayAlive = () => setInterval(() => {}, 1000);
`;

/** The scripts of a parent, its child and its grandchild, by the behavior that they show. */
const PROGRAMS: Record<string, readonly [string, string, string?]> = {
  "the order of events, and the exit code": [
    `const child = fork(CHILD, { silent: true });
    log(child.connected, child.exitCode, child.stdio.map(Boolean), typeof process.send, process.connected);
    for (const event of ["spawn", "message", "exit", "close"]) child.on(event, (...args) => log(event, ...args));
    await Promise.all([ended(child), once(child, "disconnect")]);
    log(child.connected, child.channel, child.exitCode, child.signalCode, child.killed, child.kill());`,
    `process.send(1); process.send({ a: [2] }); await sleep(100); process.exit(259);`,
  ],
  "arguments, flags, environment and pids": [
    `process.env.INHERITED = "a=b";
    const args = ["--max-semi-space-size=1", "--heap-growing-percent=50", "--no-warnings", CHILD, "x", "--y"];
    const child = spawn(process.execPath, args, { env: { ...process.env, N: 1, U: undefined }, stdio: ["ignore", 2, "pipe", "ipc"] });
    const [pid, ppid, ...rest] = await next(child);
    log(pid === child.pid, ppid === process.pid, pid !== ppid, child.spawnargs.slice(1), rest);`,
    `const { pid, ppid, argv, execArgv, env } = process;
    process.send([pid, ppid, argv, execArgv, env.INHERITED, env.N, "U" in env]);`,
  ],
  "a child without a channel": [
    `log(await promisify(execFile)("node", [CHILD], { cwd: process.cwd() }));`,
    `log(typeof process.send, typeof process.disconnect, process.connected, process.channel); console.error("é");`,
  ],
  "both serializations": [
    `for (const serialization of ["json", "advanced"]) {
      const child = fork(CHILD, { serialization });
      const message = { date: new Date(0), map: new Map([[1, 2]]), bytes: Buffer.from("a"), none: undefined };
      child.send(message);
      message.late = true;
      console.log(await next(child));
      log(attempt(() => child.send()), attempt(() => child.send(1n)));
    }`,
    `process.once("message", (message) => process.send(message));`,
  ],
  "messages that are sent before the child listens, and just before it exits": [
    `const child = fork(CHILD).on("message", (message) => log(message));
    for (const n of [1, 2, 3]) log(child.send(n, (error) => log("sent", n, error)));
    log(await ended(child));`,
    `await sleep(100);
    process.on("message", (n) => { process.send(-n); if (n === 3) process.exit(); });`,
  ],
  "a disconnect by the parent": [
    `const child = fork(CHILD, { silent: true });
    await next(child);
    child.on("error", (error) => log(error.code));
    child.send("last");
    child.on("disconnect", () => log("disconnect")).disconnect();
    log(child.connected, child.send(1), child.send(2, (error) => log("callback", error.code)));
    child.disconnect();
    log(await Promise.all([text(child.stdout), new Promise((resolve) => child.on("exit", resolve))]));`,
    `process.on("message", (message) => log(message)).on("disconnect", () => log(process.connected)).send("ready");`,
  ],
  "the references of a channel": [
    `for (const mode of ["none", "removed", "unref", "ref", "listener", "disconnect"]) {
      const child = fork(CHILD, [mode]);
      await next(child);
      const end = ended(child);
      if (mode === "ref" || mode === "listener") await sleep(200).then(() => child.kill());
      log(mode, await end);
    }`,
    `const mode = process.argv[2], listener = () => {};
    if (mode !== "none" && mode !== "ref") process.on("message", listener);
    if (mode === "removed") process.off("message", listener);
    process.channel[mode]?.();
    process.send("ready", () => mode === "disconnect" && process.disconnect());`,
  ],
  "the counted references of a channel": [
    `for (const calls of [["refCounted"], ["unrefCounted"], ["unrefCounted", "refCounted"], ["ref", "unrefCounted"], ["unref", "refCounted"]])
      log(calls, await ended(fork(CHILD, calls)));`,
    `process.on("message", () => {});
    for (const call of process.argv.slice(2)) process.channel[call]();
    setTimeout(() => process.exit(4), 100).unref();`,
  ],
  "messages that are reserved for Node.js": [
    `await ended(fork(CHILD).on("message", (message) => log(message)).on("internalMessage", (message) => log("internal", message)));`,
    `for (const message of [{ cmd: "NODE_x" }, { cmd: "NODE_" }, { cmd: ["NODE_x"] }, null]) process.send(message);`,
  ],
  "the socket methods of pipes": [
    `const child = spawn(process.execPath, [CHILD]);
    for (const pipe of child.stdio)
      log(pipe.setNoDelay().setKeepAlive(true).setTimeout(0).ref().unref() === pipe, pipe.address());
    child.on("exit", () => log("the child ended first")).unref();
    log(String(await once(child.stdout.ref(), "data")));
    child.stdout.unref();
    process.on("exit", () => log(child.kill()));`,
    `log("ready"); setTimeout(() => {}, 3000);`,
  ],
  "reading a closed stdin with node:fs": [
    `for (const mode of ["file", "stream", "stdin"]) {
      const child = spawn(process.execPath, [CHILD, mode]);
      child.stdin.write("a");
      child.stdin.end("bcd");
      log(await Promise.all([text(child.stdout), ended(child)]));
    }`,
    `const start = Buffer.alloc(2);
    const rest = { file: () => fs.readFileSync(0, "utf8"), stream: () => text(fs.createReadStream(null, { fd: 0 })), stdin: () => text(process.stdin) };
    log(fs.readSync(0, start, 0, 1), String(start), await rest[process.argv[2]]());`,
  ],
  "console.log into a pipe that the parent has closed": [
    `const child = spawn(process.execPath, [CHILD]);
    child.stdout.destroy();
    log(await ended(child));`,
    `for (let i = 0; i < 5; i++) await sleep(20).then(() => log(i));`,
  ],
  "piped, inherited and ignored streams": [
    `const child = spawn(process.execPath, [CHILD]);
    child.stdin.write("a");
    setTimeout(() => child.stdin.end("b"), 100);
    log(await Promise.all([text(child.stdout), text(child.stderr), ended(child)]));
    for (const stdio of [["ignore", "inherit", "ignore"], [process.stdin, "ignore", process.stdout], "ignore"])
      log(await ended(spawn(process.execPath, [CHILD], { stdio })));`,
    `log(await text(process.stdin)); fs.writeSync(1, "out\\n"); fs.writeSync(2, "err\\n"); console.error("end");`,
  ],
  "a paused stdin, and output without a consumer": [
    `const child = spawn(process.execPath, [CHILD]);
    child.stdin.write("a");
    log(await ended(child), child.stdin.destroyed);`,
    `process.stdin.once("data", () => { log("unread"); setTimeout(() => process.stdin.pause(), 10); });`,
  ],
  "file descriptors": [
    `fs.writeFileSync("input", "content");
    const stdio = [fs.openSync("input"), fs.openSync("log", "w")];
    fs.writeSync(stdio[1], "parent\\n");
    const child = spawn(process.execPath, [CHILD], { stdio: [...stdio, stdio[1]] });
    for (const fd of stdio) fs.closeSync(fd);
    log(await ended(child), child.stdout, fs.readFileSync("log", "utf8"));`,
    `log(await text(process.stdin)); fs.writeSync(2, "sync\\n"); process.stderr.write("stream");`,
  ],
  "a pipe that the parent has closed": [
    `const child = fork(CHILD, { silent: true });
    await once(child.stdout.destroy(), "close");
    child.send("write");
    log(await next(child));`,
    `await next(process);
    process.stdout.on("error", ({ code }) => process.send([code, attempt(() => fs.writeSync(1, "a"))])).write("a");`,
  ],
  "uncaught errors and missing scripts": [
    `for (const args of [[CHILD, "throw"], [CHILD, "reject"], [CHILD, "await"], [CHILD + ".missing"]]) {
      const { code, stderr } = await promisify(execFile)(process.execPath, args).catch((error) => error);
      log(code, /^\\w*Error: .*/m.exec(stderr)?.[0]);
    }`,
    `if (process.argv[2] === "throw") setTimeout(() => { throw new RangeError("thrown"); });
    else if (process.argv[2] === "reject") Promise.reject(new Error("rejected"));
    else await new Promise(() => {});`,
  ],
  "timeout, signal, killSignal and maxBuffer": [
    `for (const options of [{ timeout: 200, killSignal: "SIGINT" }, { signal: AbortSignal.timeout(200) }, { maxBuffer: 2 }]) {
      const { code, signal, killed } = await promisify(execFile)(process.execPath, [CHILD], options).catch((error) => error);
      log(code, signal, killed);
    }`,
    `log("output"); stayAlive();`,
  ],
  "signals and their default actions": [
    `const child = fork(CHILD);
    await next(child);
    for (const signal of [0, "SIGCHLD", "SIGWINCH", "SIGPIPE", "SIGCONT"]) process.kill(child.pid, signal);
    log(process.kill(child.pid, 15), child.killed, await next(child));
    log(attempt(() => child.kill("SIGNONE")), attempt(() => process.kill(child.pid, "SIGNONE")), attempt(() => process.kill(child.pid, 999)));
    const signaled = once(process, "SIGUSR2");
    child.send("signal the parent");
    log(await signaled);
    log(child.kill("SIGHUP"), child.killed, process.kill(child.pid, 0), await ended(child));
    log(attempt(() => process.kill(child.pid, 0)), attempt(() => process.kill(child.pid)));
    const early = fork(CHILD);
    log(early.kill(), await ended(early));`,
    `process.on("SIGTERM", (...args) => process.send(args)).on("message", () => process.kill(process.ppid, "SIGUSR2")).send("ready");`,
  ],
  "a stopped process": [
    `for (const signals of [["SIGUSR2", "SIGCONT"], ["SIGTERM", "SIGCONT"], ["SIGUSR2", "SIGKILL"]]) {
      const child = fork(CHILD);
      await next(child);
      const end = ended(child.on("message", (message) => log(message)));
      child.kill("SIGSTOP");
      for (const signal of signals) {
        await sleep(100);
        log(signal, child.exitCode, child.signalCode);
        child.kill(signal);
      }
      log(await end);
    }`,
    `stayAlive(); process.on("SIGUSR2", () => process.send("handled", () => process.exit(5))).send("ready");`,
  ],
  "a process that stops itself": [
    `const child = fork(CHILD);
    await next(child);
    await sleep(300);
    log(child.exitCode, child.kill("SIGCONT"), await ended(child));`,
    `process.send("stopping"); process.kill(process.pid, "SIGSTOP");`,
  ],
  "an orphan, which keeps an inherited pipe open": [
    `const child = fork(CHILD, { silent: true });
    const output = text(child.stdout);
    log(await once(child, "exit"), child.stdout.readableEnded, await ended(child), await output);`,
    `await next(fork(GRANDCHILD)); process.kill(process.pid, "SIGKILL");`,
    `const { ppid } = process;
    process.on("disconnect", () => setTimeout(() => log("orphan", process.ppid !== ppid), 300)).send("ready");`,
  ],
  "a signal to the group of a detached child": [
    `const child = fork(CHILD, { detached: true, silent: true });
    await next(child);
    log(process.kill(-child.pid, "SIGKILL"), await ended(child));`,
    `await next(fork(GRANDCHILD)); process.send("ready");`,
    `stayAlive(); process.send("ready");`,
  ],
  "a child's death, which closes only its own sockets and files": [
    `const server = net.createServer((socket) => socket.pipe(socket)).listen(0, "127.0.0.1");
    await once(server, "listening");
    const file = await fs.promises.open("file", "w");
    const own = net.connect(server.address().port, "127.0.0.1");
    const child = fork(CHILD);
    const port = await next(child);
    const other = net.connect(port, "127.0.0.1");
    await once(other, "data");
    const writing = file.write("parent");
    child.kill("SIGKILL");
    await Promise.all([ended(child), once(other, "close"), writing]);
    log((await once(net.connect(port, "127.0.0.1"), "error"))[0].code, await text(own.end("echo")));
    await file.close();
    server.close();
    log(fs.readFileSync("file", "utf8"), fs.readFileSync("shared", "utf8"));`,
    `fs.writeFileSync("shared", "child");
    const server = net.createServer((socket) => socket.write("a")).listen(0, "127.0.0.1", () => process.send(server.address().port));`,
  ],
  "an unreferenced child": [
    `const child = spawn(process.execPath, [CHILD], { stdio: "ignore" });
    child.on("exit", () => log("the child ended first")).unref();
    process.on("exit", () => log(child.kill()));`,
    `setTimeout(() => {}, 3000);`,
  ],
};

it.for([
  ["fs.readFileSync(0)", /readFileSync of a pipe that is still open .* read process.stdin/],
  ["fs.readSync(0, Buffer.alloc(1), 0, 1, 0)", /readSync of stdin at a position/],
  ["process.stdin.setTimeout(1)", /setTimeout of a pipe/],
] as const)("refuses %s in a child whose stdin is open", async ([code, message]) => {
  const main = writeProgram({
    "main.mjs": `${PRELUDE}fork(CHILD, { silent: true });`,
    "child.mjs": `${PRELUDE}${code}`,
  });
  const { failure } = await runProgram((sim) => sim.host("a", main), { seed: "1" });
  expect(String(failure?.error)).toMatch(message);
});

it("finds node whatever PATH is", async () => {
  const main = writeProgram({
    "main.mjs": `${PRELUDE}log(await ended(spawn("node", [CHILD], { env: { PATH: "/missing" } })));`,
    "child.mjs": "",
  });
  const result = await runProgram((sim) => sim.host("a", main), { seed: "1" });
  expect(outputOf(result)).toEqual(["[[0,null]]"]);
});

// The simulation follows Linux, so other systems are no reference for it.
it.for(Object.entries(PROGRAMS))(
  "prints the same as Node.js for %s",
  REQUIRES_LINUX,
  async ([, [parent, child, grandchild = ""]]) => {
    const main = writeProgram({
      "main.mjs": `${PRELUDE}${parent}`,
      "child.mjs": `${PRELUDE}${child}`,
      "grandchild.mjs": `${PRELUDE}${grandchild}`,
    });
    const options = { cwd: dirname(main), env: { PATH: dirname(process.execPath) } };
    const running = promisify(execFile)(process.execPath, [main], options);
    running.child.stdin!.end();
    const { stdout } = await running;
    const simulate = (seed: string) => runProgram((sim) => sim.host("a", main), { seed });
    const first = await simulate("1");
    expect(outputOf(first)).toEqual(stdout.trimEnd().split("\n"));
    expect(await simulate("1")).toEqual(first);
    expect(outputOf(await simulate("2"))).toEqual(outputOf(first));
  },
);
