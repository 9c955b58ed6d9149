/**
 * Decides whether fault injection may delete a robot's share of the secret. At least one copy of
 * each word must remain, or the secret cannot be reconstructed.
 *
 * @module
 */
import { secretCodec } from "../../robots/secret/codec.ts";

/**
 * Checks whether every word of the secret assigned to `robot` is also assigned to another robot.
 * Returns true if the robot has no words.
 *
 * @param shares The remaining encoded shares of the secret, keyed by robot name.
 */
export function isShareRedundant(
  shares: ReadonlyMap<string, Uint8Array>,
  robot: string,
  wordCount: number,
): boolean {
  const codec = secretCodec(wordCount);
  const indexesOf = (share: Uint8Array): number[] =>
    (codec.decodeUpdate(share) ?? []).map(({ index }) => index);
  const others = new Set(
    [...shares].flatMap(([other, share]) => (other === robot ? [] : indexesOf(share))),
  );
  const share = shares.get(robot);
  return share === undefined || indexesOf(share).every((index) => others.has(index));
}
