/**
 * Strictly serializable register transactions. All registers are stored in one `lin-kv` value.
 *
 * @module
 */
import { serializableNode } from "../parts/transactions.ts";

export default serializableNode("registers");
