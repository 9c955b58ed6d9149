/**
 * Finds the parts of a command that break when it is pasted into bash or interactive zsh.
 *
 * @module
 */

/** Patterns that apply outside quotes. */
const HAZARDS: Readonly<Record<string, RegExp>> = {
  "zsh passes a comment on as arguments": /(^|\s)#/,
  "zsh rejects a pattern that matches no file": /[*?[]/,
  "zsh expands =word to the path of a program": /\s=\w/,
  "a placeholder is read as a redirection": /<[\w|-]+>/,
  "bash splits an unquoted variable into words, but zsh does not": /\$[\w{]/,
  "a prompt is not part of the command": /^\$ /,
};

/** Returns each hazardous line of a script, with the reason. */
export function shellHazardsOf(script: string): string[] {
  return script.split("\n").flatMap((line) => {
    const unquoted = line.replaceAll(/'[^']*'|"[^"]*"/g, "x");
    const reasons = Object.keys(HAZARDS).filter((reason) => HAZARDS[reason]!.test(unquoted));
    // These two also apply inside double quotes.
    const expanded = line.replaceAll(/("[^"]*")|'[^']*'/g, "$1");
    if (/![^\s=]/.test(expanded)) reasons.push("! starts a history expansion");
    if (/\$\w+(:[a-zA-Z]|\[)/.test(expanded)) reasons.push("zsh reads a modifier or a subscript");
    return reasons.map((reason) => `${line} (${reason})`);
  });
}
