/**
 * Format of the operations embedded in the page, shared by the renderer and the browser script.
 *
 * @module
 */

/**
 * One operation. `invokedAt` and `completedAt` are history indexes. Both completion fields are -1
 * if the operation never completed.
 */
export type OperationRow = readonly [
  client: number,
  node: string,
  f: string,
  type: "ok" | "fail" | "info",
  invokedUs: number,
  completedUs: number,
  argument: string,
  value: string,
  error: string,
  invokedAt: number,
  completedAt: number,
];
