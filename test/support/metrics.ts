/**
 * Reads the Prometheus text format.
 *
 * @module
 */

/** Returns the mesh samples by name and labels, without the `hearsay_mesh_` prefix. */
export function parseMeshMetrics(text: string): Record<string, number> {
  const samples = text.matchAll(/^hearsay_mesh_(\S+) (\S+)$/gm);
  return Object.fromEntries(samples.map(([, name, value]) => [name!, Number(value)]));
}
