/**
 * Implements snapshot isolation with first-committer-wins, which allows write skew. Expected
 * anomaly: `G2-item`. Passes if only snapshot isolation is required.
 *
 * @module
 */
import { snapshotNode } from "../parts/transactions.ts";

export default snapshotNode("abort");
