/**
 * Explains why Node's HTTP parser has refused a request. Node's own response has no body, so curl
 * would print nothing.
 *
 * @module
 */
import { STATUS_CODES } from "node:http";
import type { Duplex } from "node:stream";

/** Responses by error code. The statuses are those that Node would send. */
const RESPONSES: Readonly<Record<string, readonly [status: number, error: string]>> = {
  HPE_INVALID_URL: [
    400,
    "URL must be percent-encoded UTF-8, such as Jos%C3%A9; with curl, pass each parameter with --data-urlencode",
  ],
  HPE_HEADER_OVERFLOW: [431, "URL and headers are too large"],
  HPE_CHUNK_EXTENSIONS_OVERFLOW: [413, "chunk extensions are too large"],
  ERR_HTTP_REQUEST_TIMEOUT: [408, "request was not received in time"],
};

/** Handles a server's `clientError` event. */
export function respondMalformed({ code = "" }: NodeJS.ErrnoException, socket: Duplex): void {
  const isMalformed = code in RESPONSES || code.startsWith("HPE_");
  if (isMalformed && socket.writable) {
    const [status, error] = RESPONSES[code] ?? [
      400,
      "request is not valid HTTP; percent-encode spaces and other special characters in the URL",
    ];
    const body = JSON.stringify({ error });
    const headers = `content-type: application/json\r\ncontent-length: ${body.length}\r\nconnection: close`;
    socket.write(`HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${headers}\r\n\r\n${body}`);
  }
  socket.destroy();
}
