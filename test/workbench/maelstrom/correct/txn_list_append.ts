/**
 * Strictly serializable list transactions. All lists are stored in one `lin-kv` value.
 *
 * @module
 */
import { serializableNode } from "../parts/transactions.ts";

export default serializableNode("lists");
