/**
 * `ssl.principal.mapping.rules` maps a certificate's subject to a user name, as in Kafka. Rules are comma-separated,
 * and the first that matches the whole subject wins:
 *
 *     RULE:^CN=(.*?),OU=Users.*$/$1/L    the first group, in lowercase (U: uppercase)
 *     DEFAULT                            the unchanged subject
 */
import { RefusedConfigError } from './refused-config-error.ts';

/** Longer subjects are rejected, because matching them could be very slow. */
const SUBJECT_LENGTH_MAX = 1024;
const RULE = /\s*(?:(DEFAULT)|RULE:((?:\\.|[^\\/])*)\/((?:\\.|[^\\/])*)\/([LU]?))?\s*(?:,|$)/y;

type Rule = (subject: string) => string | undefined;

export class PrincipalMapping {
  readonly #rules: readonly Rule[];

  private constructor(rules: readonly Rule[]) {
    this.#rules = rules;
  }

  /** Throws {@link RefusedConfigError}. */
  static parse(text: string): PrincipalMapping {
    const rules: Rule[] = [];
    const trimmed = text.trim();
    RULE.lastIndex = 0;
    while (RULE.lastIndex < trimmed.length) {
      const at = RULE.lastIndex;
      const match = RULE.exec(trimmed);
      if (match === null) throw new RefusedConfigError(`"${trimmed.slice(at)}" is not a rule`);
      const [, isDefault, pattern, replacement = '', letters] = match;
      if (isDefault !== undefined) rules.push((subject) => subject);
      else if (pattern !== undefined) rules.push(toRule(pattern, replacement, letters));
    }
    if (rules.length === 0) throw new RefusedConfigError('It has no rule, so every certificate would be rejected');
    return new PrincipalMapping(rules);
  }

  /** Returns undefined if no rule matches. */
  nameOf(subject: string): string | undefined {
    if (subject.length > SUBJECT_LENGTH_MAX) return undefined;
    for (const rule of this.#rules) {
      const name = rule(subject);
      if (name !== undefined) return name;
    }
    return undefined;
  }
}

function toRule(pattern: string, replacement: string, letters: string | undefined): Rule {
  rejectJavaOnlySyntax(pattern);
  let whole: RegExp;
  try {
    whole = new RegExp(`^(?:${pattern})$`);
  } catch {
    throw new RefusedConfigError(`"${pattern}" is not a regular expression`);
  }
  // Once the whole subject matches, Kafka replaces every occurrence.
  const found = new RegExp(pattern, 'g');
  const groupCount = new RegExp(`${pattern}|`).exec('')!.length - 1;
  return (subject) => {
    if (!whole.test(subject)) return undefined;
    const name = subject.replace(found, (...groups) => expand(replacement, groups.slice(0, groupCount + 1)));
    if (letters === 'L') return name.toLowerCase();
    return letters === 'U' ? name.toUpperCase() : name;
  };
}

/** `$1` is a group, and a backslash escapes the next character. A reference to a missing group stays literal. */
function expand(replacement: string, groups: readonly (string | undefined)[]): string {
  return replacement.replace(/\\(.)|\$(\d+)/g, (whole, literal: string | undefined, digits: string | undefined) => {
    if (literal !== undefined) return literal;
    let used = digits!;
    while (used.length > 1 && Number(used) >= groups.length) used = used.slice(0, -1);
    return Number(used) < groups.length ? (groups[Number(used)] ?? '') + digits!.slice(used.length) : whole;
  });
}

/** Failing at startup is safer than mapping a subject to a different user than Kafka would. */
function rejectJavaOnlySyntax(pattern: string): void {
  const [, letter] = /\\([^\W\ddDwWsSbBtnrfxu_])/.exec(pattern.replaceAll('\\\\', '')) ?? [];
  const [, group] = /(\(\?(?![:=!]|<[=!a-zA-Z]).?)/.exec(pattern) ?? [];
  const [, possessive] = /((?:[*+?]|\})\+)/.exec(pattern.replace(/\\./g, '')) ?? [];
  const [, set] = /(&&)/.exec(pattern) ?? [];
  const found = (letter === undefined ? undefined : `\\${letter}`) ?? group ?? possessive ?? set;
  if (found !== undefined) throw new RefusedConfigError(`The pattern uses ${found}, which only Java supports`);
}
