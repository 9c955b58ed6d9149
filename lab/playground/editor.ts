/**
 * The editor for a protocol's source. It keeps one **draft** for each built-in protocol in the
 * browser's storage, and never runs it.
 *
 * @module
 */
import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { typescriptLanguage } from "@codemirror/lang-javascript";
import {
  bracketMatching,
  HighlightStyle,
  indentOnInput,
  syntaxHighlighting,
} from "@codemirror/language";
import { searchKeymap } from "@codemirror/search";
import {
  EditorState,
  type Extension,
  StateEffect,
  StateField,
  Transaction,
} from "@codemirror/state";
import {
  Decoration,
  EditorView,
  highlightSpecialChars,
  keymap,
  lineNumbers,
} from "@codemirror/view";
import { tags } from "@lezer/highlight";
import { element, find } from "../../ui/web/client/dom.ts";
import { fileNameOf } from "./settings.ts";

const STORAGE_PREFIX = "hearsay.draft.";

/** Marks the line that starts at a position, or no line. */
const MARK_ERROR = StateEffect.define<number | undefined>();

/** The highlight of the line with an error, which the next edit removes. */
const ERROR_LINE = StateField.define({
  create: () => Decoration.none,
  update(marks, { effects, docChanged }) {
    const effect = effects.find((each) => each.is(MARK_ERROR));
    if (effect === undefined && !docChanged) return marks;
    if (effect?.value === undefined) return Decoration.none;
    return Decoration.set(Decoration.line({ class: "error-line" }).range(effect.value));
  },
  provide: (field) => EditorView.decorations.from(field),
});

/** The colors are the page's variables, so they follow its light or dark scheme. */
const THEME = [
  EditorView.theme({
    "&": { height: "100%" },
    "&.cm-focused": { outline: "2px solid var(--know)" },
    ".cm-scroller": { fontFamily: "ui-monospace, monospace", lineHeight: "1.5" },
    ".cm-content": { caretColor: "var(--ink)" },
    ".cm-gutters": { background: "var(--panel)", color: "var(--soft)", border: "none" },
    "&.cm-focused .cm-matchingBracket": { background: "var(--empty)" },
    ".cm-panels": { background: "var(--panel)", color: "var(--ink)", borderColor: "var(--grid)" },
    ".cm-search :is(.cm-button, .cm-textfield, label)": { background: "none", font: "inherit" },
    // This button needs multiple selections, which the editor does not have.
    ".cm-search [name=select]": { display: "none" },
    ".cm-searchMatch": { background: "none", outline: "1px solid var(--soft)" },
    ".cm-searchMatch-selected": { outline: "2px solid var(--know)" },
    ".error-line": { background: "var(--fault-cut)", boxShadow: "inset 3px 0 var(--bad)" },
  }),
  syntaxHighlighting(
    HighlightStyle.define([
      { tag: tags.comment, color: "var(--soft)" },
      { tag: tags.keyword, color: "var(--know)" },
      { tag: tags.literal, color: "var(--unsure)" },
      { tag: tags.typeName, color: "var(--good)" },
    ]),
  ),
];

export class ProtocolEditor {
  readonly #originals = JSON.parse(find("#sources").textContent) as Record<string, string>;
  /** The drafts that the browser has refused to store, by protocol. */
  readonly #unsaved = new Map<string, string>();
  readonly #view: EditorView;
  readonly #extensions: Extension;
  #protocol: string | undefined;
  /** The text of the latest run, if there was one since the protocol was opened. */
  #submitted: string | undefined;

  /** @param run Called when the user asks to run the text. */
  constructor(run: () => void) {
    const host = find("#code");
    // In a shadow root, CodeMirror adds no <style> element, which the page's policy would block.
    this.#view = new EditorView({ parent: host.attachShadow({ mode: "open" }) });
    const runCommand = (): boolean => {
      run();
      return true;
    };
    this.#extensions = [
      // Tab has no binding, so that it moves the focus as it does elsewhere.
      keymap.of([{ key: "Mod-Enter", run: runCommand }, ...defaultKeymap, ...historyKeymap]),
      // The browser's own search misses most of the text, because only the visible lines are rendered.
      keymap.of(searchKeymap),
      history(),
      lineNumbers(),
      highlightSpecialChars(),
      indentOnInput(),
      bracketMatching(),
      typescriptLanguage,
      THEME,
      ERROR_LINE,
      EditorView.lineWrapping,
      EditorView.contentAttributes.of({ "aria-label": "Source code", tabindex: "0" }),
      EditorView.updateListener.of(({ docChanged, transactions }) => {
        if (!docChanged) return;
        if (!transactions.some((each) => each.annotation(Transaction.remote))) this.#save();
        this.#showStatus();
      }),
    ];
    find("#run").addEventListener("click", run);
    find("#download").addEventListener("click", () => {
      this.#download();
      // The commands and the trace hash on the page must describe the downloaded text.
      if (this.#isStale) run();
    });
    find("#restore").addEventListener("click", () => {
      if (this.hasDraft && !confirm(`Discard your changes to ${this.#fileName}?`)) return;
      this.#replaceText(this.#originals[this.#protocol!]!, false);
      run();
    });
    // Follow the edits in other tabs, which the next keystroke here would otherwise overwrite.
    window.addEventListener("storage", ({ key }) => {
      if (key === STORAGE_PREFIX + this.#protocol) this.#replaceText(this.#load(), true);
    });
    window.addEventListener("beforeunload", (event) => {
      if (this.#unsaved.size > 0) event.preventDefault();
    });
  }

  /** Whether the editor is open, and its text differs from the built-in source. */
  get hasDraft(): boolean {
    return this.#protocol !== undefined && this.#text !== this.#originals[this.#protocol];
  }

  /** Opens the draft of a protocol, or else its source. `undefined` closes the editor. */
  open(protocol: string | undefined): void {
    if (protocol === this.#protocol) return;
    this.#protocol = protocol;
    this.#submitted = undefined;
    const isOpen = protocol !== undefined;
    find("#editor").hidden = !isOpen;
    find("main").classList.toggle("editing", isOpen);
    const commands = find("#commands", HTMLDetailsElement);
    find(isOpen ? "#editor" : ".panel").append(commands);
    commands.open = isOpen;
    if (!isOpen) return;
    find("#file-name").textContent = this.#fileName;
    this.#view.setState(EditorState.create({ doc: this.#load(), extensions: this.#extensions }));
    this.#showStatus();
  }

  focus(): void {
    this.#view.focus();
    find("#code").scrollIntoView({ block: "nearest" });
  }

  /** Returns the text for a new run. */
  submit(): string {
    this.#submitted = this.#text;
    this.#view.dispatch({ effects: MARK_ERROR.of(undefined) });
    this.#showStatus();
    return this.#submitted;
  }

  /** Marks the line of an error, if any, and moves the cursor there. */
  pointAt(line = 0): void {
    if (this.#protocol === undefined || this.#isStale) return;
    const { doc } = this.#view.state;
    if (!(line >= 1 && line <= doc.lines)) return;
    const { from, to } = doc.line(line);
    this.#view.dispatch({
      selection: { anchor: to },
      effects: [MARK_ERROR.of(from), EditorView.scrollIntoView(from, { yMargin: 60 })],
    });
  }

  get #text(): string {
    return this.#view.state.doc.toString();
  }

  get #fileName(): string {
    return fileNameOf(this.#protocol!);
  }

  /** Whether the text has changed since the latest run. */
  get #isStale(): boolean {
    return this.#submitted !== undefined && this.#submitted !== this.#text;
  }

  /** Replaces the text in one step, which the user can undo. */
  #replaceText(insert: string, isFromOtherTab: boolean): void {
    this.#view.dispatch({
      changes: { from: 0, to: this.#view.state.doc.length, insert },
      annotations: Transaction.remote.of(isFromOtherTab),
    });
  }

  #load(): string {
    const protocol = this.#protocol!;
    const original = this.#originals[protocol]!;
    try {
      return (
        this.#unsaved.get(protocol) ?? localStorage.getItem(STORAGE_PREFIX + protocol) ?? original
      );
    } catch {
      // The browser blocks storage. The first edit tells the user.
      return original;
    }
  }

  #save(): void {
    const protocol = this.#protocol!;
    this.#unsaved.delete(protocol);
    try {
      if (this.hasDraft) localStorage.setItem(STORAGE_PREFIX + protocol, this.#text);
      else localStorage.removeItem(STORAGE_PREFIX + protocol);
    } catch {
      if (this.hasDraft) this.#unsaved.set(protocol, this.#text);
    }
  }

  #showStatus(): void {
    const isUnsaved = this.#unsaved.has(this.#protocol!);
    let text = "This is the built-in source.";
    if (isUnsaved) text = "This browser cannot save your draft. Download it before you leave.";
    else if (this.hasDraft) text = "Your draft is saved in this browser.";
    if (this.#isStale) text += " Run it to update the results.";
    const status = find("#draft-status");
    status.classList.toggle("failed", isUnsaved);
    // Screen readers announce each replacement.
    if (status.textContent !== text) status.textContent = text;
  }

  #download(): void {
    const link = element("a");
    // With a text type, some browsers would append .txt to the name.
    link.href = URL.createObjectURL(new Blob([this.#text], { type: "application/octet-stream" }));
    link.download = this.#fileName;
    link.click();
  }
}
