/**
 * A listener's keys and certificates, reloaded when their files change. If the new ones are unusable, an error is
 * logged and the old ones stay in use.
 *
 * Files are polled by size, mtime and inode, because file watchers miss the symlink swap of mounted secrets.
 */
import { stat } from 'node:fs/promises';
import type { Log } from '../../std/log.ts';
import { messageOf } from '../../std/message-of.ts';
import type { ListenerCertificate } from '../../std/network.ts';
import type { TlsSettings } from '../../std/tls-settings.ts';
import { pathsOf, readTlsMaterial, TlsFilesError, type TlsMaterial } from './tls-material.ts';
import { WeakClients } from './weak-suites.ts';

const INTERVAL_MS = 10_000;
const DAY_MS = 86_400_000;
const WARN_DAYS = 14;

export type OnNewMaterial = (material: TlsMaterial, changed: { readonly trust: boolean }) => void;

export class TlsFiles implements ListenerCertificate {
  readonly settings: TlsSettings;
  readonly weakClients = new WeakClients();
  readonly #log: Log;
  #material: TlsMaterial;
  #state: string;
  #isRefused = false;
  #timer: NodeJS.Timeout | undefined;
  #warnedMs = Number.NEGATIVE_INFINITY;
  #onNew: OnNewMaterial = () => {};

  private constructor(settings: TlsSettings, log: Log, { material, state }: { material: TlsMaterial; state: string }) {
    this.settings = settings;
    this.#log = log;
    this.#material = material;
    this.#state = state;
  }

  /** Rejects with {@link TlsFilesError}. */
  static async open(settings: TlsSettings, log: Log): Promise<TlsFiles> {
    const state = await stateOf(settings);
    const files = new TlsFiles(settings, log, { material: await readTlsMaterial(settings), state });
    files.#warnOfExpiry();
    return files;
  }

  get material(): TlsMaterial {
    return this.#material;
  }

  get expiresMs(): number {
    return this.#material.expiresMs;
  }

  get revocationListExpiresMs(): number | undefined {
    return this.#material.revocationListExpiresMs;
  }

  get isRefused(): boolean {
    return this.#isRefused;
  }

  /** Starts polling, and calls `onNew` after each reload. */
  watch(onNew: OnNewMaterial): void {
    this.#onNew = onNew;
    this.#timer = setInterval(() => void this.check(), INTERVAL_MS).unref();
  }

  close(): void {
    clearInterval(this.#timer);
  }

  /** Reads the files again if they changed. Never rejects. */
  async check(): Promise<void> {
    this.#warnOfExpiry();
    const state = await stateOf(this.settings);
    const isNew = state !== this.#state;
    // Rejected files can become valid or readable without changing.
    if (!isNew && !this.#isRefused) return;
    this.#state = state;
    const paths = pathsOf(this.settings);
    try {
      const next = await readTlsMaterial(this.settings);
      const previous = this.#material;
      refuseChange(previous, next, this.settings);
      const changed = { trust: trustOf(next) !== trustOf(previous) };
      this.#onNew(next, changed);
      this.#material = next;
      this.#isRefused = false;
      this.#warnedMs = Number.NEGATIVE_INFINITY;
      const { subject, validTo } = next.leaf;
      this.#log.info({ paths, subject, validTo }, 'New certificates are in use');
    } catch (error) {
      this.#isRefused = true;
      const reason = messageOf(error);
      if (isNew) this.#log.error({ paths, reason }, 'The new certificates cannot be used; keeping the old ones');
    }
  }

  /** Once a day. */
  #warnOfExpiry(): void {
    const nowMs = Date.now();
    if (nowMs - this.#warnedMs < DAY_MS) return;
    this.#warnedMs = nowMs;
    const { leaf, expiresMs, revocationListExpiresMs = Number.POSITIVE_INFINITY } = this.#material;
    const fields = { paths: pathsOf(this.settings), subject: leaf.subject };
    if (expiresMs <= nowMs) {
      this.#log.error(
        { ...fields, validTo: leaf.validTo },
        'The certificate has expired: clients will reject this broker',
      );
    } else if (expiresMs - nowMs < WARN_DAYS * DAY_MS) {
      this.#log.warn({ ...fields, validTo: leaf.validTo }, 'The certificate expires soon');
    }
    if (revocationListExpiresMs <= nowMs) {
      this.#log.error(fields, 'The revocation list has expired: all client certificates are being rejected');
    }
  }
}

/** As in Kafka, a reloaded certificate with a different identity is treated as a mistake. */
function refuseChange(previous: TlsMaterial, next: TlsMaterial, { allowedChanges }: TlsSettings): void {
  const { leaf } = next;
  const nowMs = Date.now();
  if (next.expiresMs <= nowMs) throw new TlsFilesError(`The certificate expired on ${leaf.validTo}`);
  if (Date.parse(leaf.validFrom) > nowMs)
    throw new TlsFilesError(`The certificate is not valid until ${leaf.validFrom}`);
  if (!allowedChanges.subject && leaf.subject !== previous.leaf.subject) {
    throw new TlsFilesError('The certificate has a different subject. Set ssl.allow.dn.changes=true to allow this');
  }
  if (!allowedChanges.hosts && hostsOf(leaf) !== hostsOf(previous.leaf)) {
    throw new TlsFilesError('The certificate is for other hosts. Set ssl.allow.san.changes=true to allow this');
  }
}

function hostsOf({ subjectAltName }: TlsMaterial['leaf']): string {
  return (subjectAltName ?? '').split(', ').sort().join();
}

function trustOf({ authorities, revocationLists }: TlsMaterial): string {
  return [...authorities, ...revocationLists].join();
}

async function stateOf(settings: TlsSettings): Promise<string> {
  const states = pathsOf(settings).map((path) =>
    stat(path).then(
      ({ size, mtimeMs, ino }) => `${size} ${mtimeMs} ${ino}`,
      () => 'absent',
    ),
  );
  return (await Promise.all(states)).join();
}
