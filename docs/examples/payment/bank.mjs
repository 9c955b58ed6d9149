// A bank that keeps one file per charge. A repeated idempotency key names the same file.
import { fsyncSync, openSync, readdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";

const directory = openSync(".");

createServer((request, response) => {
  if (request.method === "POST") {
    const order = request.url.split("/").at(-1);
    const key = String(request.headers["idempotency-key"] ?? crypto.randomUUID());
    writeFileSync(`${order}.${key}`, "");
    fsyncSync(directory);
  }
  response.end(JSON.stringify(readdirSync(".").map((name) => name.split(".")[0])));
}).listen(80);
