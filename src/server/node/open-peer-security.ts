/** What a broker proves to the others, and wants of them, on a real machine. */
import { X509Certificate } from 'node:crypto';
import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { RAFT_LISTENER } from '../../broker/config/listener.ts';
import { tlsSettingsOf } from '../../broker/config/listener-tls.ts';
import { RateLimitedLog } from '../../broker/network/rate-limited-log.ts';
import { revokedSerialsOf } from '../../node/tls/revocation-list.ts';
import { protocolOptions } from '../../node/tls/server-options.ts';
import { TlsFiles } from '../../node/tls/tls-files.ts';
import type { TlsMaterial } from '../../node/tls/tls-material.ts';
import type { PeerSecurity, PeerTls, Trusts } from '../../raft/grpc/peer-security.ts';
import type { Environment } from '../../std/environment.ts';
import type { Log } from '../../std/log.ts';

/** By then the handshakes are over that began with the trust of before. */
const HANDSHAKES_END_MS = 25_000;

export interface OpenedPeerSecurity {
  readonly security: PeerSecurity;
  /** Undefined: without TLS. */
  readonly files: TlsFiles | undefined;
}

/** Rejects with `TlsFilesError`. */
export async function openPeerSecurity(
  config: BrokerConfig,
  log: Log,
  { clock, timers }: Pick<Environment, 'clock' | 'timers'>,
): Promise<OpenedPeerSecurity> {
  const allowInsecurePeers = config['raft.network.trusted'];
  const tlsMode = config['raft.tls.mode'];
  if (tlsMode === 'off') return { security: { allowInsecurePeers }, files: undefined };
  const files = await TlsFiles.open(tlsSettingsOf(config, RAFT_LISTENER), log);
  let onTrustChanged: (trusts: Trusts) => void = () => {};
  // New connections ask for the keys of the moment.
  files.watch((material, changed) => {
    if (!changed.trust) return;
    onTrustChanged(trustsOf(material));
    timers.after(HANDSHAKES_END_MS, () => onTrustChanged(trustsOf(files.material)));
  });
  const strangers = new RateLimitedLog(log, clock);
  const security = {
    tls: new CurrentKeys(files),
    tlsMode,
    tlsOptions: protocolOptions(files.settings, { resumes: false }),
    allowInsecurePeers,
    brokerHosts: config['controller.quorum.voters'].map(({ host }) => host),
    allowedNames: config['raft.tls.allowed.names'],
    watchTrust: (onChange: typeof onTrustChanged) => {
      onTrustChanged = onChange;
    },
    onStranger: (address: string, reason: string) =>
      strangers.warn({ address, reason }, 'Rejected a connection on raft.listener'),
  };
  return { security, files };
}

/** It may distrust too much, as serial numbers of different CAs can be equal: the next handshake decides. */
function trustsOf({ authorities, revocationLists }: TlsMaterial): Trusts {
  const numberOf = (serial: string): string => serial.toLowerCase().replace(/^0+/, '');
  const revoked = new Set(revocationLists.flatMap(revokedSerialsOf).map(numberOf));
  const trusted = new Set(authorities.map((authority) => new X509Certificate(authority).fingerprint256));
  return (chain) =>
    chain.some(({ fingerprint256 }) => trusted.has(fingerprint256)) &&
    !chain.some(({ serialNumber }) => revoked.has(numberOf(serialNumber)));
}

class CurrentKeys implements PeerTls {
  readonly #files: TlsFiles;
  #material: TlsMaterial | undefined;
  #texts: PeerTls | undefined;

  constructor(files: TlsFiles) {
    this.#files = files;
  }

  get ca(): Buffer {
    return this.#current().ca;
  }

  get cert(): Buffer {
    return this.#current().cert;
  }

  get key(): Buffer {
    return this.#current().key;
  }

  get crl(): PeerTls['crl'] {
    return this.#current().crl;
  }

  /** The same buffers until the files change. */
  #current(): PeerTls {
    const { material } = this.#files;
    if (this.#texts !== undefined && this.#material === material) return this.#texts;
    const { authorities, certificate, key, revocationLists } = material;
    this.#material = material;
    this.#texts = {
      ca: Buffer.from(authorities.join('')),
      cert: Buffer.from(certificate),
      key: Buffer.from(key),
      crl: revocationLists.length === 0 ? undefined : revocationLists.map((list) => Buffer.from(list)),
    };
    return this.#texts;
  }
}
