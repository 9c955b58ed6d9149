/**
 * A deliberately broken node that delays writes and applies them without checking for conflicts.
 * Expected anomaly: `lost-update`.
 *
 * @module
 */
import { snapshotNode } from "../parts/transactions.ts";

export default snapshotNode("overwrite");
