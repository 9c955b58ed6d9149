/** A helper of main.mjs. */
import type { ProtocolRobot } from "../../../../robots/protocols/mod.ts";

export function renameMessages(robot: ProtocolRobot, name: string): ProtocolRobot {
  return { ...robot, send: (to, _, payload) => robot.send(to, name, payload) };
}
