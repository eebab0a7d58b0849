/** The XML of S3 and Azure, in which attributes do not matter. */
import { filter, parse, type TNode } from 'txml/txml';

export type Xml = (TNode | string)[];

/** Empty for malformed XML, such as a proxy's error page. A document that is cut off is not malformed. */
export function parseXml(text: string): Xml {
  try {
    return parse(text, { decodeEntities: true, keepWhitespace: true });
  } catch {
    return [];
  }
}

/** The contents of each element with that name, at any depth. */
export function elementsOf(xml: Xml, name: string): Xml[] {
  return filter(xml, ({ tagName }) => tagName === name).map(({ children }) => children);
}

/** The text of the first element with that name. */
export function textOf(xml: Xml, name: string): string | undefined {
  const [content] = elementsOf(xml, name);
  return content?.filter((each) => typeof each === 'string').join('');
}

export function escapeXml(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
}
