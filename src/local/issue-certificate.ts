/** Issues X.509 certificates with P-256 keys, for local clusters and tests only. */
import 'reflect-metadata';
import { createPrivateKey, KeyObject } from 'node:crypto';
import { isIP } from 'node:net';
import * as x509 from '@peculiar/x509';

/** Both in PEM format. */
export interface Issued {
  readonly certificate: string;
  readonly key: string;
}

export interface CertificateOptions {
  /** From the most general attribute to the name: `[['O', 'Example'], ['CN', 'alice']]`. */
  readonly subject: readonly (readonly [attribute: 'C' | 'O' | 'OU' | 'CN', value: string])[];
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

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

export async function issueCertificate(options: CertificateOptions): Promise<Issued> {
  const { issuer, validFromMs, validToMs } = options;
  const { privateKey, publicKey } = await crypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
  const subject = new x509.Name(options.subject.map(([attribute, value]) => ({ [attribute]: [value] })));
  const parent = issuer && new x509.X509Certificate(issuer.certificate);
  const certificate = await x509.X509CertificateGenerator.create({
    subject,
    issuer: parent?.subjectName ?? subject,
    notBefore: new Date(validFromMs),
    notAfter: new Date(validToMs),
    publicKey,
    signingKey: issuer === undefined ? privateKey : await signingKeyOf(issuer),
    signingAlgorithm: ALGORITHM,
    extensions: [
      ...usesOf(options),
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
      await x509.AuthorityKeyIdentifierExtension.create(parent?.publicKey ?? publicKey),
    ],
  });
  const key = KeyObject.from(privateKey).export({ type: 'pkcs8', format: 'pem' }).toString();
  return { certificate: `${certificate.toString('pem')}\n`, key };
}

export async function issueRevocationList(
  issuer: Issued,
  revoked: readonly Issued[],
  { updatedMs, expiresMs }: { updatedMs: number; expiresMs: number },
): Promise<string> {
  const list = await x509.X509CrlGenerator.create({
    issuer: new x509.X509Certificate(issuer.certificate).subjectName,
    thisUpdate: new Date(updatedMs),
    nextUpdate: new Date(expiresMs),
    entries: revoked.map(({ certificate }) => ({
      serialNumber: new x509.X509Certificate(certificate).serialNumber,
      revocationDate: new Date(updatedMs),
    })),
    signingKey: await signingKeyOf(issuer),
    signingAlgorithm: ALGORITHM,
  });
  return `${x509.PemConverter.encode(list.rawData, 'X509 CRL')}\n`;
}

function signingKeyOf({ key }: Issued): ReturnType<typeof crypto.subtle.importKey> {
  const bytes = createPrivateKey(key).export({ type: 'pkcs8', format: 'der' });
  return crypto.subtle.importKey('pkcs8', bytes, ALGORITHM, false, ['sign']);
}

function usesOf({
  hosts = [],
  issuer,
  isCa = issuer === undefined,
  isServerOnly,
}: CertificateOptions): x509.Extension[] {
  const { keyCertSign, cRLSign, digitalSignature } = x509.KeyUsageFlags;
  const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;
  const names = hosts.map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value }) as const);
  return [
    new x509.BasicConstraintsExtension(isCa, undefined, true),
    new x509.KeyUsagesExtension(isCa ? keyCertSign | cRLSign : digitalSignature, true),
    ...(isCa ? [] : [new x509.ExtendedKeyUsageExtension(isServerOnly ? [serverAuth] : [serverAuth, clientAuth])]),
    ...(names.length === 0 ? [] : [new x509.SubjectAlternativeNameExtension(names)]),
  ];
}
