// Stands in for an email service, and prints each email that it sends.
import { createServer } from "node:http";

const keys = new Set();

createServer((request, response) => {
  // A repeated key gets the same response, but sends no second email.
  const key = request.headers["idempotency-key"];
  if (!keys.has(key)) console.log(request.url.slice(1));
  if (key !== undefined) keys.add(key);
  response.end();
}).listen(80);
