/**
 * Moderator that loads a custom word list and reloads it when the file changes. See
 * apps/chat/core/moderation/words.ts for the format.
 *
 * @module
 */
import { type ModerationVerdict, Moderator } from "./core/moderation/moderator.ts";
import { readWords } from "./core/moderation/words.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { MIB, readText } from "../../lib/platform/read_input.ts";

/**
 * How often to check whether the word list file has changed. Polling is cheap and works regardless
 * of how an editor saves the file.
 */
const POLL_INTERVAL_MS = 500;

/** Room for the 10,000 lines that a list may have, at 100 bytes each. */
const WORD_LIST_BYTES_MAX = MIB;

export class WordList implements Disposable {
  readonly #path: string;
  readonly #timer: NodeJS.Timeout;
  #text = "";
  #moderator = new Moderator();

  /**
   * @param onNotice Called when the list is reloaded or becomes invalid. An invalid list leaves the
   *   previous one active.
   * @throws UserError if the initial list cannot be read or parsed.
   */
  constructor(path: string, onNotice: (line: string) => void) {
    this.#path = path;
    this.#reload();
    let problem = "";
    this.#timer = setInterval(() => {
      try {
        if (this.#reload()) onNotice(`reloaded word list ${path}`);
        problem = "";
      } catch (error) {
        const { message } = error as UserError;
        if (message !== problem) onNotice(`${message}; keeping the previous list`);
        problem = message;
      }
    }, POLL_INTERVAL_MS).unref();
  }

  check(text: string): ModerationVerdict {
    return this.#moderator.check(text);
  }

  /** Stops polling the file. */
  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }

  /** Reloads the file and returns whether it changed. */
  #reload(): boolean {
    const text = readText(this.#path, "word list", WORD_LIST_BYTES_MAX);
    if (text === this.#text) return false;
    try {
      this.#moderator = new Moderator(readWords(text));
      this.#text = text;
      return true;
    } catch (error) {
      throw new UserError(`cannot load word list ${this.#path}: ${(error as Error).message}`, 2);
    }
  }
}
