// The grant that a refusal names. The refusal may hold a path that another person chose.

/** The grant, and a command for it that is safe to paste. Null if the message names none. */
export function missingGrant(message: string): { grant: string; command: string } | null {
  const [reason = "", command, ...more] = message.split("; who may grant runs: ");
  const grant = /lacks a grant for (\S+)/.exec(reason)?.[1];
  // If a path holds the same words, it could pass for the command.
  if (grant === undefined || command === undefined || more.length > 0) return null;
  return {
    grant,
    command: command.replace(/ --prefix '(.*)'$/s, (_, path) => ` --prefix ${quoted(path)}`),
  };
}

/** The node writes `\'` and `\xc3`. A shell reads those only in `$'...'`; elsewhere `\'` would end the quotes. */
function quoted(path: string): string {
  return path.includes("\\") ? `$'${path.replaceAll("\\'", "\\x27")}'` : `'${path}'`;
}
