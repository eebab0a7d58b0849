/** The commands and properties that the manual shows. A section is named like a link, as in `hosts.md#set-it-up`. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './build.ts';

export interface Section {
  /** The `$` lines of its blocks, each shell script as a whole, and lines of other blocks that call `flotilla`. */
  readonly commands: string[];
  /** The code in its sentences and tables. */
  readonly spans: string[];
  readonly properties: string[];
}

const PART = /^#+ (?<heading>[^\n]*)|^(?<indent> *)```(?<language>\w*)\n(?<block>.*?)^ *```|`(?<span>[^`]+)`/gms;

export function sectionsOf(page: string, text = readFileSync(join(ROOT, 'docs', page), 'utf8')): Map<string, Section> {
  const sections = new Map<string, Section>();
  let section: Section = { commands: [], spans: [], properties: [] };
  for (const { groups } of text.matchAll(PART)) {
    const { heading, indent, language, block, span } = groups!;
    const lines = block?.replace(new RegExp(`^${indent}`, 'gm'), '') ?? '';
    if (heading !== undefined) {
      section = { commands: [], spans: [], properties: [] };
      const anchor = heading.toLowerCase().replace(/[^\w -]/g, '');
      sections.set(`${page}#${anchor.replaceAll(' ', '-')}`, section);
    } else if (span !== undefined) section.spans.push(span.replace(/\s+/g, ' '));
    else if (language === 'properties') section.properties.push(lines);
    else if (/^\$ /m.test(lines)) section.commands.push(...lines.match(/(?<=^\$ )(.*\\\n)*.*/gm)!);
    else if (language === 'text') section.commands.push(...(lines.match(/^flotilla .*/gm) ?? []));
    else section.commands.push(lines.trim());
  }
  return sections;
}

function sectionAt(link: string): Section {
  const section = sectionsOf(link.split('#')[0]!).get(link);
  if (section === undefined) throw new Error(`The manual has no section ${link}`);
  return section;
}

/** For each of `words`, the section's next command that contains it. Blocks come before code in sentences. */
export function commandsAt(link: string, words: readonly string[]): string[] {
  const { commands, spans } = sectionAt(link);
  const left = [...commands, ...spans];
  return words.map((word) => {
    const at = left.findIndex((command) => command.includes(word));
    if (at < 0) throw new Error(`${link} has no further command with "${word}"`);
    return left.splice(0, at + 1)[at]!;
  });
}

/** A script of those commands. Pass string literals, because test/runbooks.test.ts finds the calls in the source. */
export function manual(link: string, ...words: readonly string[]): string {
  return commandsAt(link, words).join('\n');
}

/** The section's first block of properties that contains `word`. */
export function manualProperties(link: string, word = ''): string {
  const block = sectionAt(link).properties.find((each) => each.includes(word));
  if (block === undefined) throw new Error(`${link} has no properties with "${word}"`);
  return block;
}
