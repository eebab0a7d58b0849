/** A test CA. Its key is never saved, so no more certificates can be issued later. */
import type { CertificateOptions, Issued } from './issue-certificate.ts';

const DAY_MS = 86_400_000;

export class TestAuthority {
  readonly #ca: Issued;

  static async create(): Promise<TestAuthority> {
    return new TestAuthority(await issue('CA of this cluster'));
  }

  private constructor(ca: Issued) {
    this.#ca = ca;
  }

  /** PEM. */
  get certificate(): string {
    return this.#ca.certificate;
  }

  /** PEM: a new private key with its certificate. */
  async keyStoreOf(name: string, hosts: readonly string[] = []): Promise<string> {
    const { key, certificate } = await issue(name, { hosts, issuer: this.#ca });
    return key + certificate;
  }
}

async function issue(name: string, more: Pick<CertificateOptions, 'hosts' | 'issuer'> = {}): Promise<Issued> {
  const { issueCertificate } = await import('./issue-certificate.ts');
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
