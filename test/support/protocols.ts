/**
 * Protocol choices for scenarios and run configurations.
 *
 * @module
 */
import type { AntiEntropyParameters } from "../../robots/protocols/anti_entropy.ts";
import { chooseProtocol, type ProtocolChoice } from "../../robots/protocols/choice.ts";

export function antiEntropy(parameters: Partial<AntiEntropyParameters>): ProtocolChoice {
  return chooseProtocol("anti-entropy", parameters);
}
