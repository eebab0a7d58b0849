/** What a broker proves to the others, and wants of them, on a real machine. */
import type { BrokerConfig } from './broker/config/broker-config.ts';
import { RAFT_LISTENER } from './broker/config/listener.ts';
import { tlsSettingsOf } from './broker/config/listener-tls.ts';
import { RateLimitedLog } from './broker/network/rate-limited-log.ts';
import { protocolOptions } from './node/tls/server-options.ts';
import { TlsFiles } from './node/tls/tls-files.ts';
import type { TlsMaterial } from './node/tls/tls-material.ts';
import type { PeerSecurity, PeerTls } from './raft/grpc/peer-security.ts';
import type { Clock } from './std/environment.ts';
import type { Log } from './std/log.ts';

export interface OpenedPeerSecurity {
  readonly security: PeerSecurity;
  /** Undefined: without TLS. */
  readonly files: TlsFiles | undefined;
}

/** Rejects with `TlsFilesError`. */
export async function openPeerSecurity(config: BrokerConfig, log: Log, clock: Clock): Promise<OpenedPeerSecurity> {
  const allowInsecurePeers = config['raft.network.trusted'];
  const tlsMode = config['raft.tls.mode'];
  if (tlsMode === 'off') return { security: { allowInsecurePeers }, files: undefined };
  const files = await TlsFiles.open(tlsSettingsOf(config, RAFT_LISTENER), log);
  // New connections ask for the keys of the moment.
  files.watch(() => {});
  const strangers = new RateLimitedLog(log, clock);
  const security = {
    tls: new CurrentKeys(files),
    tlsMode,
    tlsOptions: protocolOptions(files.settings, { resumes: false }),
    allowInsecurePeers,
    brokerHosts: config['controller.quorum.voters'].map(({ host }) => host),
    allowedNames: config['raft.tls.allowed.names'],
    onStranger: (address: string, reason: string) =>
      strangers.warn({ address, reason }, 'Somebody was not let in at raft.listener'),
  };
  return { security, files };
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

  get crl(): Buffer | undefined {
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
      crl: revocationLists.length === 0 ? undefined : Buffer.from(revocationLists.join('\n')),
    };
    return this.#texts;
  }
}
