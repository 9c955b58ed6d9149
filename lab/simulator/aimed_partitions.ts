/**
 * The partitions that an observer has ordered. Like a planned one, each drops the messages that are sent
 * between its groups while it lasts.
 *
 * @module
 */

export class AimedPartitions {
  /** Each maps the index of a listed robot to its group. */
  #active: { readonly sides: ReadonlyMap<number, number>; readonly untilUs: number }[] = [];

  add(groups: readonly (readonly number[])[], untilUs: number): void {
    const sides = groups.flatMap((group, side) => group.map((robot) => [robot - 1, side] as const));
    this.#active.push({ sides: new Map(sides), untilUs });
  }

  separates(from: number, to: number, nowUs: number): boolean {
    if (this.#active.some(({ untilUs }) => untilUs <= nowUs))
      this.#active = this.#active.filter(({ untilUs }) => untilUs > nowUs);
    return this.#active.some(({ sides }) => sides.get(from) !== sides.get(to));
  }
}
