/**
 * Names of robots and ids of messages.
 *
 * @module
 */

declare const brand: unique symbol;

/** Names one robot in its run: 1 to 64 letters, digits, `_`, `.` or `-`, which is not the first. */
export type RobotId = string & { readonly [brand]: "RobotId" };

/** `robot-generation-seq`: unique for ever, because every incarnation has a new generation number. */
export type MessageId = string & { readonly [brand]: "MessageId" };

const ROBOT_ID = /^[A-Za-z0-9_.][A-Za-z0-9_.-]{0,63}$/;

/** Whether `text` can name a robot. */
export function isRobotId(text: string): text is RobotId {
  return ROBOT_ID.test(text);
}

/** @throws RangeError when `text` cannot name a robot. */
export function robotId(text: string): RobotId {
  if (isRobotId(text)) return text;
  throw new RangeError(
    `cannot name a robot because its name must be 1 to 64 letters, digits, "_", "." or "-": got ${JSON.stringify(text)}`,
  );
}

/** r1 is the first. */
export function robotName(index: number): RobotId {
  return `r${index + 1}` as RobotId;
}

/** Identifies a message: number `seq` of incarnation `generation` of robot `from`. */
export interface Origin {
  readonly from: RobotId;
  readonly generation: number;
  readonly seq: number;
}

export function messageId({ from, generation, seq }: Origin): MessageId {
  return `${from}-${generation}-${seq}` as MessageId;
}
