import { isDeepStrictEqual } from "node:util";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Fields, Message } from "../../../../workbench/node/message.ts";
import { LinKv } from "../../../../workbench/maelstrom/services/lin_kv.ts";
import { anyStoreRequest, request } from "../../../support/store_requests.ts";

/** Reference model: a list of key-value pairs with linear search. */
function referenceStore(): (message: Message) => Fields {
  const pairs: { key: unknown; value: unknown }[] = [];
  return ({ body: { type, key, value, from, to, create_if_not_exists: create } }) => {
    const pair = pairs.find((each) => isDeepStrictEqual(each.key, key));
    if (type === "read") return pair ? { type: "read_ok", value: pair.value } : { code: 20 };
    if (type === "cas" && pair === undefined && create !== true) return { code: 20 };
    if (type === "cas" && pair && !isDeepStrictEqual(pair.value, from)) return { code: 22 };
    const next = type === "write" ? value : to;
    if (pair) pair.value = next;
    else pairs.push({ key, value: next });
    return { type: `${type}_ok` };
  };
}

test("matches the reference model on random requests", async () => {
  await fc.assert(
    fc.property(fc.array(anyStoreRequest(), { maxLength: 60 }), (messages) => {
      const store = new LinKv();
      const reference = referenceStore();
      for (const message of messages)
        expect(store.handle(message)).toMatchObject(reference(message));
    }),
  );
});

test("a rejected request leaves the store unchanged", () => {
  const store = new LinKv();
  store.handle(request("n0", { type: "write", key: "x", value: 1 }));
  expect(store.handle(request("n0", { type: "delete", key: "x" }))).toMatchObject({ code: 10 });
  const read = store.handle(request("n0", { type: "read", key: "x" }));
  expect(read).toEqual({ type: "read_ok", value: 1 });
});
