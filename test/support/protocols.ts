/**
 * Protocol choices for scenarios and run configurations.
 *
 * @module
 */
import type { AntiEntropyParameters } from "../../robots/protocols/anti_entropy.ts";
import {
  BUILT_IN_PROTOCOLS,
  chooseProtocol,
  needsStream,
  PROTOCOL_NAMES,
  type ProtocolChoice,
} from "../../robots/protocols/choice.ts";

/** The built-in protocols that spread a secret. The others have an observer, or need a stream. */
export const SPREADING_PROTOCOL_NAMES: readonly string[] = PROTOCOL_NAMES.filter(
  (name) => !("observe" in BUILT_IN_PROTOCOLS[name]!) && !needsStream({ name }),
);

export function antiEntropy(parameters: Partial<AntiEntropyParameters>): ProtocolChoice {
  return chooseProtocol("anti-entropy", parameters);
}
