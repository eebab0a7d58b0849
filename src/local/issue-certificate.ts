/** Issues X.509 certificates (RFC 5280) with P-256 keys, for local clusters and tests only. */
import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  randomBytes,
  sign,
  X509Certificate,
} from 'node:crypto';
import { isIPv4, isIPv6 } from 'node:net';
import { childrenOf, readBer } from '../node/key-stores/ber.ts';

/** Both in PEM format. */
export interface Issued {
  readonly certificate: string;
  readonly key: string;
}

export interface CertificateOptions {
  /** From the most general attribute to the name: `[['O', 'Example'], ['CN', 'alice']]`. */
  readonly subject: readonly (readonly [attribute: keyof typeof ATTRIBUTES, value: string])[];
  /** Subject alternative names: host names and IP addresses. */
  readonly hosts?: readonly string[];
  /** Undefined for a self-signed CA. */
  readonly issuer?: Issued;
  /** With an issuer, makes an intermediate CA. */
  readonly isCa?: boolean;
  /** Omits the clientAuth key usage. */
  readonly isServerOnly?: boolean;
  readonly validFromMs: number;
  readonly validToMs: number;
}

const ATTRIBUTES = { C: '2.5.4.6', O: '2.5.4.10', OU: '2.5.4.11', CN: '2.5.4.3' } as const;
const ECDSA_WITH_SHA256 = '1.2.840.10045.4.3.2';

export function issueCertificate(options: CertificateOptions): Issued {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  const publicKeyInfo = publicKey.export({ type: 'spki', format: 'der' });
  const subject = name(options.subject);
  const key = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
  const { issuer } = options;
  const signed = sequence(
    tagged(0xa0, integer(2)),
    integer(randomBytes(16)),
    sequence(objectId(ECDSA_WITH_SHA256)),
    issuer === undefined ? subject : subjectOf(issuer),
    sequence(time(options.validFromMs), time(options.validToMs)),
    subject,
    publicKeyInfo,
    tagged(0xa3, sequence(...extensions(options, publicKeyInfo))),
  );
  return { certificate: pem('CERTIFICATE', signWith(issuer?.key ?? key, signed)), key };
}

export function issueRevocationList(
  issuer: Issued,
  revoked: readonly Issued[],
  { updatedMs, expiresMs }: { updatedMs: number; expiresMs: number },
): string {
  const entries = revoked.map(({ certificate }) =>
    sequence(
      integer(Buffer.from(new X509Certificate(certificate).serialNumber.padStart(32, '0'), 'hex')),
      time(updatedMs),
    ),
  );
  const signed = sequence(
    integer(1),
    sequence(objectId(ECDSA_WITH_SHA256)),
    subjectOf(issuer),
    time(updatedMs),
    time(expiresMs),
    ...(entries.length === 0 ? [] : [sequence(...entries)]),
  );
  return pem('X509 CRL', signWith(issuer.key, signed));
}

function signWith(key: string, signed: Buffer): Buffer {
  const signature = sign('sha256', signed, createPrivateKey(key));
  return sequence(signed, sequence(objectId(ECDSA_WITH_SHA256)), der(0x03, Buffer.from([0]), signature));
}

function extensions(options: CertificateOptions, publicKeyInfo: Buffer): Buffer[] {
  const { hosts = [], issuer, isCa = issuer === undefined, isServerOnly } = options;
  const purposes = ['1.3.6.1.5.5.7.3.1', ...(isServerOnly ? [] : ['1.3.6.1.5.5.7.3.2'])];
  const issuerKey =
    issuer === undefined ? publicKeyInfo : createPublicKey(issuer.certificate).export({ type: 'spki', format: 'der' });
  const critical = der(0x01, Buffer.from([0xff]));
  const extension = (id: string, value: Buffer, ...flags: Buffer[]) =>
    sequence(objectId(id), ...flags, der(0x04, value));
  // Key usage bits from the left: 0 digitalSignature, 5 keyCertSign, 6 cRLSign.
  const usage = isCa ? Buffer.from([1, 0b0000_0110]) : Buffer.from([7, 0b1000_0000]);
  return [
    extension('2.5.29.19', isCa ? sequence(critical) : sequence(), critical),
    extension('2.5.29.15', der(0x03, usage), critical),
    extension('2.5.29.14', der(0x04, keyId(publicKeyInfo))),
    extension('2.5.29.35', sequence(tagged(0x80, keyId(issuerKey)))),
    ...(isCa ? [] : [extension('2.5.29.37', sequence(...purposes.map(objectId)))]),
    ...(hosts.length === 0 ? [] : [extension('2.5.29.17', sequence(...hosts.map(host)))]),
  ];
}

function keyId(publicKeyInfo: Buffer): Buffer {
  return createHash('sha1').update(publicKeyInfo).digest();
}

function subjectOf({ certificate }: Issued): Buffer {
  const [signed] = childrenOf(readBer(new X509Certificate(certificate).raw));
  return childrenOf(signed!)[5]!.bytes;
}

function name(subject: CertificateOptions['subject']): Buffer {
  return sequence(
    ...subject.map(([attribute, value]) =>
      der(0x31, sequence(objectId(ATTRIBUTES[attribute]), der(attribute === 'C' ? 0x13 : 0x0c, Buffer.from(value)))),
    ),
  );
}

function host(text: string): Buffer {
  if (isIPv4(text)) return tagged(0x87, Buffer.from(text.split('.').map(Number)));
  if (isIPv6(text)) return tagged(0x87, ipv6Bytes(text));
  return tagged(0x82, Buffer.from(text));
}

function ipv6Bytes(text: string): Buffer {
  const [head = [], tail] = text.split('::').map((half) => half.split(':').filter((group) => group !== ''));
  const groups = [...head];
  if (tail !== undefined) groups.push(...Array<string>(8 - head.length - tail.length).fill('0'), ...tail);
  return Buffer.from(groups.map((group) => group.padStart(4, '0')).join(''), 'hex');
}

/** UTCTime (two-digit year) until 2049, GeneralizedTime after that. */
function time(ms: number): Buffer {
  const digits = new Date(ms).toISOString().replace(/\.\d+|\D/g, '');
  return digits < '2050' ? der(0x17, Buffer.from(`${digits.slice(2)}Z`)) : der(0x18, Buffer.from(`${digits}Z`));
}

function integer(value: number | Buffer): Buffer {
  const bytes = typeof value === 'number' ? Buffer.from([value]) : value;
  const start = bytes.findIndex((byte) => byte !== 0);
  const digits = start === -1 ? Buffer.from([0]) : bytes.subarray(start);
  return digits[0]! < 0x80 ? der(0x02, digits) : der(0x02, Buffer.from([0]), digits);
}

function objectId(text: string): Buffer {
  const [first = 0, second = 0, ...rest] = text.split('.').map(Number);
  return der(
    0x06,
    Buffer.from(
      [first * 40 + second, ...rest].flatMap((number) => {
        const groups = [number & 0x7f];
        for (let left = Math.floor(number / 128); left > 0; left = Math.floor(left / 128)) {
          groups.unshift((left & 0x7f) | 0x80);
        }
        return groups;
      }),
    ),
  );
}

function sequence(...parts: readonly Buffer[]): Buffer {
  return der(0x30, ...parts);
}

function tagged(tag: number, content: Buffer): Buffer {
  return der(tag, content);
}

function der(tag: number, ...parts: readonly Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  if (length < 0x80) return Buffer.concat([Buffer.from([tag, length]), content]);
  if (length < 0x100) return Buffer.concat([Buffer.from([tag, 0x81, length]), content]);
  return Buffer.concat([Buffer.from([tag, 0x82, length >> 8, length & 0xff]), content]);
}

function pem(label: string, bytes: Buffer): string {
  const lines = bytes.toString('base64').match(/.{1,64}/g)!;
  return `-----BEGIN ${label}-----\n${lines.join('\n')}\n-----END ${label}-----\n`;
}
