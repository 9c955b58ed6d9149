/**
 * A basic use of each package that docs/workbench/programs.md lists.
 *
 * @module
 */

export interface PackageUse {
  /** The package, as `name@version`, and then the others that the program needs. */
  readonly packages: readonly string[];
  /** A description of the program, which the guide shows if it is refused. */
  readonly use: string;
  /** An ES module that follows {@linkcode PRELUDE}, and passes its result to `done`. */
  readonly source: string;
  /** Whether the source is TypeScript, and whether the test compiles it. */
  readonly typescript?: "compiled" | "source";
  /** Files in the working directory. */
  readonly files?: Readonly<Record<string, string>>;
  /** For a use that is refused, a part of the message, and the reason that the guide gives. */
  readonly refusal?: readonly [message: string, reason: string];
}

/** Helpers for all programs. A program serves itself over loopback, so it also runs for real. */
export const PRELUDE = `
import { once } from "node:events"; import fs from "node:fs";
import http from "node:http"; import net from "node:net";
const ip = "127.0.0.1";
const done = (result) => { console.log("result", JSON.stringify(result)); process.exit(); };
const portOf = async (server) => (server.listening || await once(server, "listening"), server.address().port);
const listen = (server) => portOf(server.listen(0, ip));
const get = async (port) => (await fetch("http://" + ip + ":" + port)).text();
const hello = async () => "http://" + ip + ":" + await listen(http.createServer((_, out) => out.end("hello")));
const redis = () => listen(net.createServer((socket) => socket.on("data", (data) => {
  for (const [, name] of String(data).matchAll(/\\*\\d+\\r\\n\\$\\d+\\r\\n(\\w+)/g))
    socket.write(/get/i.test(name) ? "$5\\r\\nvalue\\r\\n" : /hello/i.test(name) ? "%0\\r\\n" : "+OK\\r\\n");
})));
`;

const NEST = {
  packages: [
    "@nestjs/core@12.7.0",
    "@nestjs/common@12.7.2",
    "@nestjs/platform-express@12.6.3",
    "reflect-metadata@0.2.2",
    "rxjs@7.8.2",
  ],
  source: `import "reflect-metadata"; import { NestFactory } from "@nestjs/core";
    import { Controller, Get, Injectable, Module } from "@nestjs/common";
    @Injectable() class Counter { count = 0; }
    @Controller() class Routes {
      constructor(private readonly counter: Counter) {}
      @Get() count() { return ++this.counter.count; }
    }
    @Module({ controllers: [Routes], providers: [Counter] }) class App {}
    const app = await NestFactory.create(App); app.enableShutdownHooks();
    const port = await portOf(await app.listen(0, ip)); done([await get(port), await get(port)]);`,
};

export const PACKAGE_USES: readonly PackageUse[] = [
  {
    packages: ["express@5.3.0"],
    use: "serves a request",
    source: `import express from "express";
      done(await get(await listen(express().get("/", (_, out) => out.json({ a: 1 })))));`,
  },
  {
    packages: ["fastify@5.12.10"],
    use: "serves and logs a request",
    source: `import fastify from "fastify";
      const app = fastify({ logger: true }).get("/", async () => ({ a: 1 }));
      await app.listen({ host: ip, port: 0 }); done(await get(await portOf(app.server)));`,
  },
  {
    packages: ["koa@3.3.0"],
    use: "serves a request",
    source: `import Koa from "koa";
      done(await get(await listen(new Koa().use((context) => { context.body = "koa"; }))));`,
  },
  {
    packages: ["hono@4.13.28", "@hono/node-server@2.1.13"],
    use: "serves a request",
    source: `import { Hono } from "hono"; import { serve } from "@hono/node-server";
      const app = new Hono().get("/", (context) => context.text("hono"));
      done(await get(await portOf(serve({ fetch: app.fetch, port: 0, hostname: ip }))));`,
  },
  { ...NEST, use: "serves requests, compiled with `tsc`", typescript: "compiled" },
  {
    ...NEST,
    use: "starts from TypeScript with decorators",
    typescript: "source",
    refusal: ["use a loader", "needs a compiler or loader"],
  },
  {
    packages: ["ws@8.23.4"],
    use: "echoes a message",
    source: `import { WebSocket, WebSocketServer } from "ws"; const server = http.createServer();
      new WebSocketServer({ server }).on("connection", (peer) => peer.on("message", (m) => peer.send(m)));
      const client = new WebSocket("ws://" + ip + ":" + await listen(server));
      await once(client, "open"); client.send("echo"); done(String((await once(client, "message"))[0]));`,
  },
  {
    packages: ["socket.io@4.8.4", "socket.io-client@4.8.4"],
    use: "acknowledges an event from its client, over WebSocket",
    source: `import { Server } from "socket.io"; import { io } from "socket.io-client";
      const server = http.createServer();
      new Server(server).on("connection", (peer) => peer.on("add", (n, reply) => reply(n + 1)));
      const client = io("http://" + ip + ":" + await listen(server));
      await new Promise((resolve) => client.io.engine.once("upgrade", resolve));
      done([await client.emitWithAck("add", 1), client.io.engine.transport.name]);`,
  },
  {
    packages: ["@grpc/grpc-js@1.14.7"],
    use: "starts a server",
    source: `import grpc from "@grpc/grpc-js"; const insecure = grpc.ServerCredentials.createInsecure();
      new grpc.Server().bindAsync(ip + ":0", insecure, (error) => done(error));`,
    refusal: ["Resolver", "DNS resolver, and HTTP/2"],
  },
  {
    packages: ["axios@1.23.0"],
    use: "sends a GET request",
    source: `import axios from "axios"; done((await axios.get(await hello())).data);`,
  },
  {
    packages: ["got@16.3.2"],
    use: "sends a GET request",
    source: `import got from "got"; done(await got(await hello()).text());`,
  },
  {
    packages: ["undici@8.14.1"],
    use: "sends a GET request",
    source: `import { request } from "undici"; done(await (await request(await hello())).body.text());`,
  },
  {
    packages: ["node-fetch@3.3.2"],
    use: "sends a GET request",
    source: `import nodeFetch from "node-fetch"; done(await (await nodeFetch(await hello())).text());`,
  },
  {
    packages: ["mqtt@5.17.0", "aedes@1.2.0"],
    use: "publishes and subscribes through the broker aedes",
    source: `import mqtt from "mqtt"; import { Aedes } from "aedes";
      const broker = await Aedes.createBroker();
      const client = await mqtt.connectAsync("mqtt://" + ip + ":" + await listen(net.createServer(broker.handle)));
      await client.subscribeAsync("topic", { qos: 1 }); client.publish("topic", "news", { qos: 1 });
      done(String((await once(client, "message"))[1]));`,
  },
  {
    packages: ["ioredis@6.2.0"],
    use: "reads from a stub server",
    source: `import Redis from "ioredis"; done(await new Redis(await redis(), ip).get("key"));`,
  },
  {
    packages: ["redis@6.4.0"],
    use: "reads from a stub server",
    source: `import { createClient } from "redis";
      const client = await createClient({ socket: { host: ip, port: await redis() } }).connect();
      done(await client.get("key"));`,
  },
  {
    packages: ["bullmq@6.9.0"],
    use: "loads; a queue needs `sim.redis`",
    source: `import { Queue, Worker } from "bullmq"; done([Queue.name, Worker.name]);`,
  },
  {
    packages: ["pg@8.23.1"],
    use: "queries a stub server",
    source: `import pg from "pg";
      const frame = (type, body) => type + "\\0\\0\\0" + String.fromCharCode(4 + body.length) + body;
      const port = await listen(net.createServer((socket) => socket.on("data", ([type]) =>
        socket.write((type ? frame("C", "DELETE 3\\0") : frame("R", "\\0\\0\\0\\0")) + frame("Z", "I")))));
      done((await new pg.Pool({ host: ip, port, user: "app" }).query("DELETE FROM t")).rowCount);`,
  },
  {
    packages: ["mysql2@3.27.0"],
    use: "queries a stub server",
    source: `import mysql from "mysql2";
      const server = mysql.createServer((peer) => {
        peer.serverHandshake({ protocolVersion: 10, serverVersion: "8", connectionId: 1,
          statusFlags: 2, characterSet: 8, capabilityFlags: 0xf7df });
        peer.on("query", () => peer.writeOk({ affectedRows: 3 }));
      });
      const client = mysql.createConnection({ host: ip, port: await listen(server._server), user: "app" });
      done((await client.promise().query("DELETE FROM t"))[0].affectedRows);`,
  },
  {
    packages: ["classic-level@3.0.0"],
    use: "opens a database",
    source: `import { ClassicLevel } from "classic-level"; done(await new ClassicLevel("db").has("key"));`,
    refusal: ["native addons", "native addon"],
  },
  {
    packages: ["lowdb@7.0.1"],
    use: "updates a file",
    source: `import { Low } from "lowdb"; import { JSONFile } from "lowdb/node";
      const db = new Low(new JSONFile("db.json"), {}); await db.read();
      await db.update((data) => { data.a = 1; }); done(fs.readFileSync("db.json", "utf8"));`,
  },
  {
    packages: ["write-file-atomic@8.0.0"],
    use: "replaces a file",
    source: `import write from "write-file-atomic";
      await write("file", "1", { mode: 0o600 }); await write("file", "2"); write.sync("file", "3");
      done([fs.readFileSync("file", "utf8"), fs.statSync("file").mode]);`,
  },
  {
    packages: ["proper-lockfile@4.1.2"],
    use: "holds, renews and releases a lock",
    source: `import { check, lock } from "proper-lockfile"; fs.writeFileSync("file", "");
      const release = await lock("file", { stale: 2000 });
      await new Promise((resolve) => setTimeout(resolve, 2500));
      const code = await lock("file", { stale: 2000 }).catch((error) => error.code);
      await release(); done([code, await check("file")]);`,
  },
  {
    packages: ["fs-extra@11.4.1"],
    use: "copies, moves and removes directories",
    source: `import extra from "fs-extra"; await extra.outputJson("a/b/file", 1);
      await extra.copy("a", "c", { preserveTimestamps: true }); extra.copySync("c", "d");
      await extra.move("d", "e/f", { overwrite: true }); await extra.remove("c"); await extra.emptyDir("a");
      done([await extra.readJson("e/f/b/file"), fs.readdirSync(".")]);`,
  },
  {
    packages: ["graceful-fs@4.2.12"],
    use: "patches `fs` and writes a file",
    source: `import graceful from "graceful-fs"; graceful.gracefulify(fs);
      await once(graceful.createWriteStream("file").end("text"), "close");
      fs.readFile("file", "utf8", (error, text) => done([error, text]));`,
  },
  {
    packages: ["tmp@0.2.7"],
    use: "creates and removes temporary files",
    source: `import tmp from "tmp"; const directory = tmp.dirSync({ unsafeCleanup: true });
      const file = tmp.fileSync({ dir: directory.name }); const had = fs.existsSync(file.name);
      directory.removeCallback(); done([had, fs.existsSync(file.name)]);`,
  },
  {
    packages: ["chokidar@6.0.1"],
    use: "watches a directory",
    source: `import { watch } from "chokidar"; done(await once(watch("."), "ready"));`,
    refusal: ["fs.watch", "`fs.watch`"],
  },
  {
    packages: ["dotenv@18.0.10"],
    use: "reads `.env` from the `files` option",
    files: { ".env": "GREETING=hello" },
    source: `import "dotenv/config"; done(process.env.GREETING);`,
  },
  {
    packages: ["pino@10.4.0"],
    use: "logs to stdout and to a file",
    source: `import pino from "pino"; pino().info("text");
      const file = pino.destination({ dest: "log", append: false, sync: false });
      pino({ base: null, timestamp: false }, file).info("text"); file.end();
      await once(file, "close"); done(fs.readFileSync("log", "utf8"));`,
  },
  {
    packages: ["pino@10.4.0"],
    use: "logs through a transport",
    source: `import pino from "pino"; pino({ transport: { target: "pino/file" } }).info("text"); done(1);`,
    refusal: ["worker_threads", "worker thread"],
  },
  {
    packages: ["winston@3.19.0"],
    use: "logs to stdout and to a file",
    source: `import winston from "winston"; const { Console, File } = winston.transports;
      const file = new File({ filename: "logs/log", options: { flags: "w" } }); await once(file, "open");
      winston.createLogger({ transports: [new Console(), file] }).info("text").end();
      await once(file, "finish"); done(fs.readFileSync("logs/log", "utf8"));`,
  },
  {
    packages: ["prom-client@15.1.3"],
    use: "collects the default metrics",
    source: `import client from "prom-client"; client.collectDefaultMetrics();
      new client.Counter({ name: "hits", help: "hits" }).inc();
      const text = await client.register.metrics(); console.log(text);
      await fetch(await hello(), { method: "PUT", body: text }); done(text.match(/^hits .*/m)[0]);`,
  },
  {
    packages: ["node-cron@4.6.2"],
    use: "runs a task every second",
    source: `import cron from "node-cron"; let count = 0;
      cron.schedule("* * * * * *", () => { if (++count === 2) setTimeout(done, 0, count); });`,
  },
  {
    packages: ["jsonwebtoken@9.0.3"],
    use: "signs and verifies with HS256",
    source: `import jwt from "jsonwebtoken";
      done(jwt.verify(jwt.sign({ sub: "a" }, "key", { expiresIn: 60 }), "key").sub);`,
  },
  {
    packages: ["bcryptjs@3.0.3"],
    use: "hashes and compares a password",
    source: `import bcrypt from "bcryptjs"; done(await bcrypt.compare("a", await bcrypt.hash("a", 4)));`,
  },
  {
    packages: ["uuid@14.0.3"],
    use: "creates IDs of versions 4 and 7",
    source: `import { v4, v7, version } from "uuid"; const ids = [v4(), v7()];
      await fetch(await hello(), { method: "PUT", body: ids.join() }); done(ids.map(version));`,
  },
  {
    packages: ["bluebird@3.7.2"],
    use: "times out a promise",
    source: `import Bluebird from "bluebird";
      done(await Bluebird.delay(500).timeout(10).catch((error) => error.name));`,
  },
  {
    packages: ["zod@4.6.7"],
    use: "parses an object",
    source: `import { z } from "zod"; done(z.object({ a: z.number() }).parse({ a: 1, b: 2 }));`,
  },
];
