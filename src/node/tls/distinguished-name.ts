/**
 * Formats a certificate subject like Java's `X500Principal.getName()` (RFC 2253), because existing ACLs use that form:
 * last attribute first, no space after a comma. Node's `X509Certificate.subject` differs in order, names and escapes.
 */
import type { X509Certificate } from 'node:crypto';
import { type BerElement, childrenOf, objectIdOf, readBer } from '../key-stores/ber.ts';

/** Other attributes are printed as OIDs. */
const ATTRIBUTES: Readonly<Record<string, string>> = {
  '2.5.4.3': 'CN',
  '2.5.4.6': 'C',
  '2.5.4.7': 'L',
  '2.5.4.8': 'ST',
  '2.5.4.9': 'STREET',
  '2.5.4.10': 'O',
  '2.5.4.11': 'OU',
  '0.9.2342.19200300.100.1.1': 'UID',
  '0.9.2342.19200300.100.1.25': 'DC',
};
/** Tags of UTF8String, PrintableString, T61String, IA5String, GeneralString and BMPString. */
const TEXTS: ReadonlySet<number> = new Set([0x0c, 0x13, 0x14, 0x16, 0x1b, 0x1e]);
/** The subject's index, not counting the version field, which v1 certificates omit. */
const SUBJECT_AFTER_VERSION = 4;
const VERSION_TAG = 0xa0;

export function subjectOf(certificate: X509Certificate): string {
  const fields = childrenOf(childrenOf(readBer(certificate.raw))[0]!);
  const subject = fields[SUBJECT_AFTER_VERSION + (fields[0]!.tag === VERSION_TAG ? 1 : 0)];
  return distinguishedName(subject!);
}

export function distinguishedName(name: BerElement): string {
  return childrenOf(name)
    .reverse()
    .map((part) => childrenOf(part).map(attributeText).join('+'))
    .join(',');
}

function attributeText(attribute: BerElement): string {
  const [type, value] = childrenOf(attribute);
  const id = objectIdOf(type!);
  const known = ATTRIBUTES[id];
  if (known === undefined || !TEXTS.has(value!.tag)) return `${known ?? id}=#${value!.bytes.toString('hex')}`;
  const escaped = value!.contents
    .toString('utf8')
    .replace(/[,=+<>#;"\\]/g, '\\$&')
    .replaceAll('\0', '\\00')
    .replace(/^[ \r]+|[ \r]+$/g, (blanks) => blanks.replace(/[ \r]/g, '\\$&'));
  return `${known}=${escaped}`;
}
