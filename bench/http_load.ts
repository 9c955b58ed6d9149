/**
 * HTTP load generator. Writes directly to sockets so that client overhead does not dominate the
 * measurement.
 *
 * @module
 */
import { once } from "node:events";
import { connect } from "node:net";

const CONNECTIONS = 16;

/** Maximum number of pipelined requests per connection. */
const PIPELINE_DEPTH = 16;

const OK_STATUS_LINE = "HTTP/1.1 200";

/** Sends `count` requests and waits for a 200 response to each. */
export async function sendRequests(
  url: string,
  count: number,
  pathOf: (i: number) => string,
  cookieOf?: (i: number) => string,
): Promise<void> {
  const { host } = new URL(url);
  const requestOf = (i: number): string => {
    const cookie = cookieOf === undefined ? "" : `cookie: ${cookieOf(i)}\r\n`;
    return `GET ${pathOf(i)} HTTP/1.1\r\nhost: ${host}\r\n${cookie}\r\n`;
  };
  const perConnection = Math.ceil(count / CONNECTIONS);
  const all = Array.from({ length: CONNECTIONS }, (_, i) =>
    runConnection(url, perConnection, (j) => requestOf(i * perConnection + j)),
  );
  await Promise.all(all);
}

async function runConnection(
  url: string,
  count: number,
  requestOf: (i: number) => string,
): Promise<void> {
  const { hostname, port } = new URL(url);
  const socket = connect(Number(port), hostname);
  let sent = 0;
  let answered = 0;
  const send = (): void => {
    let text = "";
    for (; sent < count && sent < answered + PIPELINE_DEPTH; sent++) text += requestOf(sent);
    if (text !== "") socket.write(text);
  };
  await once(socket, "connect");
  send();
  let rest = "";
  for await (const chunk of socket) {
    const pieces = (rest + (chunk as Buffer).toString("latin1")).split(OK_STATUS_LINE);
    answered += pieces.length - 1;
    rest = pieces.at(-1)!.slice(-OK_STATUS_LINE.length + 1);
    if (answered === count) break;
    send();
  }
  socket.destroy();
  if (answered < count) throw new Error(`only ${answered} of ${count} requests returned HTTP 200`);
}
