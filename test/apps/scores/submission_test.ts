/** Tests JSON and form bodies on `POST /update`. */
import { expect, test } from "vitest";

import { openScores, send } from "../../support/scores_cluster.ts";

const JSON_TYPE = "application/json";
const FORM_TYPE = "application/x-www-form-urlencoded";

test.each([
  ["", JSON_TYPE, '{"playerId":"zoë b","score":7}'],
  ["", "Application/JSON; charset=utf-8", '{"playerId":"zoë b","score":"7"}'],
  ["", FORM_TYPE, "playerId=zo%C3%AB+b&score=7&submit=Send"],
  ["?playerId=zoë b", JSON_TYPE, '{"score":7}'],
  ["?score=07", JSON_TYPE, '{"playerId":"zoë b","score":7}'],
  ["?playerId=zoë b&score=7", JSON_TYPE, ""],
])("accepts the query %j with the %s body %s", async (query, type, body) => {
  const init = { headers: { "content-type": type }, body };
  const { text } = await send(await openScores(), `POST /update${encodeURI(query)}`, init);
  expect(JSON.parse(text)).toMatchObject({ "zoë b": { score: 7 } });
});

test.each([
  [
    400,
    "score has conflicting values in the query and the body: 8 and 7",
    "?score=8",
    JSON_TYPE,
    '{"playerId":"p","score":7}',
  ],
  [400, "playerId has conflicting values", "?playerId=q", FORM_TYPE, "playerId=p&score=7"],
  [400, "conflicting values in the body", "", FORM_TYPE, "playerId=p&score=7&score=0"],
  [400, "playerId must be a string", "", JSON_TYPE, '{"playerId":1,"score":7}'],
  [400, "score must be an integer", "", JSON_TYPE, '{"playerId":"p","score":9007199254740993}'],
  [400, "got undefined", "", JSON_TYPE, '{"playerId":"p"}'],
  [400, "must be a JSON object", "", JSON_TYPE, "[]"],
  [400, "percent-encoded", "", FORM_TYPE, "playerId=%FF&score=7"],
  [400, "valid multipart", "", "multipart/form-data", "x"],
  [409, "uses --merge last", "", JSON_TYPE, '{"playerId":"p","score":7,"merge":"sum"}'],
  [413, "at most 4,096 bytes", "", JSON_TYPE, " ".repeat(4097)],
  [415, "JSON body requires", "", FORM_TYPE, '{"playerId":"p","score":7}'],
  [415, "Content-Type must be", "", "text/plain", '{"playerId":"p","score":7}'],
])("responds with %i (%s) and stores nothing", async (status, error, query, type, body) => {
  const node = await openScores();
  const response = await send(node, `POST /update${query}`, {
    headers: { "content-type": type },
    body,
  });
  expect(response.status).toBe(status);
  expect(response.text).toContain(error);
  expect(JSON.parse((await send(node, "GET /state")).text)).toEqual({});
});

test.each([
  [4096, 200],
  [4097, 413],
])("answers a chunked body of %i bytes with %i", async (bytes, status) => {
  const body = new Blob(['{"playerId":"p","score":7}'.padEnd(bytes)]).stream();
  const init = { headers: { "content-type": JSON_TYPE }, body, duplex: "half" as const };
  expect(await send(await openScores(), "POST /update", init)).toMatchObject({ status });
});

/** Returns a multipart body with one field, whose other headers and value are in `rest`. */
function part(rest: string): string {
  return `--b\r\nContent-Disposition: form-data; name="playerId"\r\n${rest}\r\n--b--\r\n`;
}

test("refuses text that is not UTF-8 on every route, and stores nothing", async () => {
  const node = await openScores();
  const multipart = "multipart/form-data; boundary=b";
  const base64 = part(`Content-Transfer-Encoding: base64\r\n\r\n${btoa("mäki")}`);
  const requests = [
    ["POST /update", `${JSON_TYPE}; charset=iso-8859-1`, '{"playerId":"mäki","score":1}', 400],
    ["POST /update", JSON_TYPE, '{"playerId":"m\\ud800","score":1}', 400, "printable"],
    ["POST /update", FORM_TYPE, "playerId=mäki&score=1", 400],
    ["POST /update", FORM_TYPE, "playerId=m%E4ki&score=1", 400],
    ["POST /update?score=1", multipart, part("\r\nmäki"), 400],
    ["POST /update?score=1", multipart, base64, 415],
    ["PUT /players/m%E4ki", JSON_TYPE, '{"score":1}', 400],
    ["PUT /players/m%ED%A0%80", JSON_TYPE, '{"score":1}', 400],
    ["PUT /players/p", JSON_TYPE, '{"score":1,"metadata":"mäki"}', 400],
    ["PUT /players/p", JSON_TYPE, '{"score":1,"metadata":[{"a":"\\ud800"}]}', 400, "surrogate"],
    ["PUT /players/p", JSON_TYPE, '{"score":1,"metadata":{"\\udc00":1}}', 400, "surrogate"],
    ["POST /gossip", JSON_TYPE, '{"mäki":{"score":1,"timestamp":1}}', 400],
    ["POST /gossip", JSON_TYPE, '{"m\\ud800":{"score":1,"timestamp":1}}', 200, "leftOut"],
  ] as const;
  for (const [line, type, text, status, reason = "UTF-8"] of requests) {
    const bytes = Buffer.from(text, "latin1");
    for (const body of [bytes, new Blob([bytes]).stream()]) {
      const init = { headers: { "content-type": type }, body, duplex: "half" as const };
      const response = await send(node, line, init);
      expect([response.status, response.text], text).toEqual([
        status,
        expect.stringContaining(reason),
      ]);
    }
  }
  expect((await send(node, "GET /state")).text).toBe("{}\n");
});

test("accepts a byte order mark, a surrogate pair and a character that spans two chunks", async () => {
  const bytes = Buffer.from('\ufeff{"score":1,"metadata":"ä\\ud83d\\ude80"}');
  const body = new Blob([...bytes].map((byte) => Uint8Array.of(byte))).stream();
  const init = { body, duplex: "half" as const };
  expect((await send(await openScores(), "PUT /players/p", init)).text).toContain('"ä🚀"');
});
