/** Both systems get a second listener with TLS and the same certificate. Links between brokers stay plaintext. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { issueCertificate } from '../../../src/local/issue-certificate.ts';

/** From a broker's plaintext port, as in kafka.sh. */
export const TLS_PORT_OFFSET = 5;

export type Transport = 'plaintext' | 'TLS';

const DAY_MS = 86_400_000;
const validity = { validFromMs: Date.now() - DAY_MS, validToMs: Date.now() + 90 * DAY_MS };
const issuer = await issueCertificate({ subject: [['CN', 'Benchmark CA']], ...validity });

export const CA: string = issuer.certificate;

/** Writes a keystore, and returns the properties that name it. */
export async function writeKeystore(directory: string): Promise<string[]> {
  const { key, certificate } = await issueCertificate({
    subject: [['CN', 'broker']],
    hosts: ['127.0.0.1'],
    issuer,
    ...validity,
  });
  const file = join(directory, 'broker.pem');
  mkdirSync(directory, { recursive: true });
  writeFileSync(file, `${key}${certificate}`, { mode: 0o600 });
  return ['ssl.keystore.type=PEM', `ssl.keystore.location=${file}`];
}
