/**
 * Browser replacement for the modules with which the planner reads files and the machine's memory.
 *
 * @module
 */

function refuse(): never {
  throw new Error("the playground cannot read from this machine");
}

export const MIB: number = 2 ** 20;

export { refuse as readEdgeList, refuse as readLatencyMatrix, refuse as readProtocol };
export { refuse as readSecret, refuse as readText, refuse as totalmem };
