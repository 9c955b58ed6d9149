/**
 * Writes back modified copies of lists, overwriting concurrent appends. Expected anomaly:
 * `lost-update`.
 *
 * @module
 */
import { snapshotNode } from "../parts/transactions.ts";

export default snapshotNode("overwrite");
