const ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** Escapes text from clients, such as values and group names, so that it cannot control the display or add lines. */
export function printable(text: string): string {
  return inWrittenOrder(text).replace(/\p{Cc}/gu, (control) => ESCAPES[control] ?? `\\x${hexOf(control)}`);
}

/** Escapes Unicode's line separators, and the controls that reorder the text after them. JSON keeps its value. */
export function inWrittenOrder(text: string): string {
  return text.replace(/[\u2028-\u202e\u2066-\u2069]/g, (control) => `\\u${hexOf(control)}`);
}

function hexOf(character: string): string {
  return character.charCodeAt(0).toString(16).padStart(2, '0');
}
