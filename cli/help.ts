/**
 * The layout of `-h` and `--help`, and the `hearsay help` command.
 *
 * @module
 */
import { type Argument, Command, type Help, type HelpConfiguration, type Option } from "commander";
import { UserError } from "../lib/platform/user_error.ts";
import { COLUMNS_DEFAULT, definitionLines, wrapText } from "../ui/terminal/wrap.ts";
import { ownCommand } from "../lib/platform/own_command.ts";

/** A longer option gets its own line, so that it does not narrow every description. */
const TERM_COLUMNS_MAX = 28;

const COMMON_OPTIONS = "Common options:";

/**
 * A command with too many options for one screen. `-h` shows its common options and its first
 * examples, and `--help` shows everything.
 */
export class CommandWithShortHelp extends Command {
  /** Adds the text that follows the options. `-h` shows only its first paragraph. */
  addExamples(text: string): this {
    const hint = `For all options and more examples: ${ownCommand(this.name(), "--help")}`;
    const shortText = `${text.split("\n\n")[0]}\n\n${hint}`;
    return this.addHelpText("after", () => (this.#wantsShortHelp() ? shortText : text));
  }

  override createHelp(): Help {
    const help = super.createHelp();
    if (!this.#wantsShortHelp()) return help;
    help.commandDescription = () => `${this.summary()}.`;
    help.visibleArguments = () => [];
    help.visibleOptions = () =>
      this.options.filter(({ helpGroupHeading }) => helpGroupHeading === COMMON_OPTIONS);
    return help;
  }

  #wantsShortHelp(): boolean {
    // Commander treats both flags as one option, but leaves them among the unparsed arguments.
    return this.args.includes("-h") && !this.args.includes("--help");
  }
}

/** Gives a command the help option and the standard layout. */
export function configureHelp(command: Command): Command {
  const description =
    command instanceof CommandWithShortHelp
      ? "show this help; -h shows only the common options"
      : "show this help";
  return command
    .helpCommand(false)
    .helpOption("-h, --help", description)
    .configureHelp(helpLayout(command));
}

/** Returns the layout of a command's help, which has the same width on a terminal and in a pipe. */
function helpLayout(command: Command): HelpConfiguration {
  // Every option of `run` has a variable, which its help says once.
  const showsVariables = command.name() !== "run";
  return {
    helpWidth: COLUMNS_DEFAULT,
    boxWrap: (text, columns) => wrapText(text, columns).join("\n"),
    formatItem: (term, termColumns, text) =>
      definitionLines(term, text, Math.min(termColumns, TERM_COLUMNS_MAX)).join("\n"),
    subcommandTerm: (subcommand) => subcommand.name(),
    argumentDescription: (argument) => describe(argument),
    optionDescription: (option) => describe(option, showsVariables ? option.envVar : undefined),
  };
}

export function helpCommand(program: Command): Command {
  return new Command("help")
    .description("Show the options and examples of a command.")
    .argument("[command...]", "a command, optionally followed by its subcommand")
    .addHelpText("after", "\nExamples:\n  hearsay help run\n  hearsay help chat bots")
    .action((names: string[]) => showHelp(program, names));
}

async function showHelp(command: Command, [name, ...rest]: readonly string[]): Promise<void> {
  if (name === undefined) return command.outputHelp();
  const subcommand = command.commands.find((each) => each.name() === name);
  if (subcommand !== undefined) return showHelp(subcommand, rest);
  if (command.name() === "node" && rest.length === 0) {
    const { PROGRAMS } = await import("../apps/glomers/programs.ts");
    if (Object.hasOwn(PROGRAMS, name)) {
      await command.parseAsync([name, "--help"], { from: "user" });
      return;
    }
  }
  const names = command
    .createHelp()
    .visibleCommands(command)
    .map((each) => each.name());
  const expected = names.length === 0 ? "" : `; expected one of ${names.join(", ")}`;
  const kind = command.parent === null ? "command" : `${command.name()} subcommand`;
  throw new UserError(`unknown ${kind} "${name}"${expected}`, 2);
}

function describe(item: Argument | Option, variable?: string): string {
  const { description, argChoices, defaultValue, defaultValueDescription } = item;
  const notes = [
    ...((defaultValueDescription ?? defaultValue) === undefined
      ? []
      : [`default: ${defaultValueDescription ?? String(defaultValue)}`]),
    ...(variable === undefined ? [] : [`env: ${variable}`]),
  ];
  const text = argChoices === undefined ? description : `${description}: ${argChoices.join(", ")}`;
  if (notes.length === 0) return text;
  // Join a default that the description states in words.
  return /\(default: [^()]*\)$/.test(text)
    ? `${text.slice(0, -1)}; ${notes.join("; ")})`
    : `${text} (${notes.join("; ")})`;
}
