/** A test CA. Its key is never saved, so no more certificates can be issued later. */
import { type CertificateOptions, type Issued, issueCertificate } from './issue-certificate.ts';

const DAY_MS = 86_400_000;

export class TestAuthority {
  readonly #ca = issue('CA of this cluster');

  /** PEM. */
  get certificate(): string {
    return this.#ca.certificate;
  }

  /** PEM: a new private key with its certificate. */
  keyStoreOf(name: string, hosts: readonly string[] = []): string {
    const { key, certificate } = issue(name, { hosts, issuer: this.#ca });
    return key + certificate;
  }
}

function issue(name: string, more: Pick<CertificateOptions, 'hosts' | 'issuer'> = {}): Issued {
  const subject = [
    ['O', 'Flotilla'],
    ['CN', name],
  ] as const;
  return issueCertificate({
    subject,
    validFromMs: Date.now() - DAY_MS,
    validToMs: Date.now() + 3650 * DAY_MS,
    ...more,
  });
}
