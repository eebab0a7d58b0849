/** Properties whose value is a path, or may be one. */
const PATH_PROPERTY = /\.(dirs?|file|location|path|url|warehouse)$/;
/** The escapes that a path may need, and that Java's Properties.store() writes. */
const INTENDED_ESCAPE = /\\([\\ :=#!\r\n]|u[\da-fA-F]{4})/g;

/** Warnings for a value that is valid, but is not read as it looks. They never quote it, because it may be a secret. */
export function valueWarnings(name: string, written: string): string[] {
  const warnings: string[] = [];
  if (/[ \t]#/.test(written)) {
    warnings.push(
      `Property ${name} contains " #", and the rest of the line is part of its value. Put a comment on its own line, or write \\# if the character is intended`,
    );
  }
  if (PATH_PROPERTY.test(name) && written.replace(INTENDED_ESCAPE, '').includes('\\')) {
    warnings.push(
      `Property ${name} contains a single backslash, which starts an escape such as \\t for a tab. Write the path with forward slashes, or double each backslash`,
    );
  }
  return warnings;
}
