/**
 * A moderator whose own list of words is a file, in the form of apps/chat/core/moderation/words.ts. The file is read again
 * when it changes.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { type Judgement, Moderator } from "./core/moderation/moderator.ts";
import { readWords } from "./core/moderation/words.ts";
import { UserError } from "../../robots/platform/user_error.ts";

/** To read some lines costs next to nothing, and misses no change, however an editor saves them. */
const LOOK_EVERY_MS = 500;

export class WordList implements Disposable {
  readonly #path: string;
  readonly #timer: NodeJS.Timeout;
  #text = "";
  #moderator = new Moderator();

  /**
   * @param note Called with a line for people when another list is in force, or when the file has become wrong: then the
   *   last list stays in force.
   * @throws UserError when there is no such list.
   */
  constructor(path: string, note: (line: string) => void) {
    this.#path = path;
    this.#look();
    let problem = "";
    this.#timer = setInterval(() => {
      try {
        if (this.#look()) note(`the words of ${path} have changed`);
        problem = "";
      } catch (error) {
        const { message } = error as UserError;
        if (message !== problem) note(`${message}; the last list stays in force`);
        problem = message;
      }
    }, LOOK_EVERY_MS).unref();
  }

  judge(text: string): Judgement {
    return this.#moderator.judge(text);
  }

  /** Ends looking at the file. */
  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }

  /** Returns whether the file has changed. */
  #look(): boolean {
    try {
      const text = readFileSync(this.#path, "utf8");
      if (text === this.#text) return false;
      this.#moderator = new Moderator(readWords(text));
      this.#text = text;
      return true;
    } catch (error) {
      throw new UserError(`cannot use the words of ${this.#path}: ${(error as Error).message}`);
    }
  }
}
