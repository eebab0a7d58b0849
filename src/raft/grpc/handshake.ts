/**
 * The checks that two brokers must pass before a link carries data: protocol version, cluster, broker, store (data
 * directory) and start counter. Pure, except that the peer's start is recorded durably.
 */
import type { X509Certificate } from 'node:crypto';
import { create } from '@bufbuild/protobuf';
import { type BrokerId, brokerId } from '../../std/brands.ts';
import { bytesEqual, fromHex, toHex } from '../../std/hex.ts';
import { type PeerSessions, refuseStart, type StoreStart } from '../peer-sessions.ts';
import type { NamedAddress } from '../transport.ts';
import { handshakeFrame } from './frame-codec.ts';
import { LINK_STREAMS } from './link-streams.ts';
import { ClientAddressSchema, type Frame, type Handshake, HandshakeSchema, RefusalSchema } from './peer_pb.ts';

/**
 * Links have the highest version. The lower ones are announced so that their brokers exchange handshakes, and are
 * rejected for their feature level, with the step of the upgrade.
 */
export const PROTOCOL_VERSION = { min: 1, max: 3 } as const;

const STORE_ID_BYTES = 16;
const INCARNATION_BYTES = 8;
export const NONCE_BYTES = 16;
const CLIENT_ADDRESSES_MAX = 16;
const NAME_MAX = 255;

/** The identity that this broker presents. */
export interface LocalPeer extends StoreStart {
  readonly brokerId: BrokerId;
  /** Hex of 16 bytes. */
  readonly storeId: string;
  readonly clusterId: string;
  /** The highest feature level that this broker knows. */
  readonly featureLevel: number;
  readonly clientAddresses?: readonly NamedAddress[];
  /** Where its WAL ended at this start. */
  readonly openedLsn?: number;
  /** Its version and commit, which peers only log. */
  readonly build?: string;
}

/** The identity that a peer presented. */
export interface PeerIdentity extends StoreStart {
  readonly brokerId: BrokerId;
  readonly storeId: string;
  readonly clusterId: string;
  readonly featureLevel: number;
  readonly clientAddresses?: readonly NamedAddress[] | undefined;
  readonly openedLsn?: number | undefined;
  readonly build?: string | undefined;
}

/** `passing` refusals are temporary, during startup. The others need an operator. */
export const REFUSAL_CODES = {
  /** The broker is not ready for links. */
  notReady: 'passing',
  /** The broker does not (yet) want a link with this peer. */
  notExpected: 'passing',
  malformed: 'rejected',
  version: 'rejected',
  wrongTarget: 'rejected',
  wrongCluster: 'rejected',
  wrongStore: 'rejected',
  /** The certificate is trusted, but not issued for this broker. */
  wrongCertificate: 'rejected',
  staleStore: 'rejected',
} as const;
export type RefusalCode = keyof typeof REFUSAL_CODES;

export interface Refusal {
  readonly code: RefusalCode;
  readonly reason: string;
}

export interface HandshakePolicy {
  readonly local: LocalPeer;
  readonly sessions: PeerSessions;
  /** Why this broker wants no link with `peer` now; undefined if it does. */
  refuseUnexpected(peer: BrokerId): Refusal | undefined;
  /** Why the certificate is not valid for `peer`; undefined if it is, or if none is needed. */
  refuseCertificate(peer: BrokerId, certificate: X509Certificate | undefined): Refusal | undefined;
  /** Why a peer of the right cluster is rejected, e.g. because its broker id belongs to another store. */
  acceptPeer(peer: PeerIdentity): string | undefined;
  /** Why the peer's store is known to have lost what it flushed. */
  refuseRollback(peer: PeerIdentity): string | undefined;
}

export function encodeHandshake(local: LocalPeer, target: BrokerId, linkNonce: Uint8Array, stream: number): Frame {
  const value = create(HandshakeSchema, {
    versionMin: PROTOCOL_VERSION.min,
    versionMax: PROTOCOL_VERSION.max,
    clusterId: local.clusterId,
    brokerId: local.brokerId,
    storeId: fromHex(local.storeId),
    session: local.session,
    incarnation: fromHex(local.incarnation),
    targetBrokerId: target,
    linkNonce,
    stream,
    featureLevel: local.featureLevel,
    build: local.build ?? '',
    clientAddresses: (local.clientAddresses ?? []).map((address) => create(ClientAddressSchema, address)),
    ...(local.openedLsn === undefined ? {} : { openedLsn: BigInt(local.openedLsn) }),
  });
  return handshakeFrame({ case: 'handshake', value });
}

export function encodeRefusal(refusal: Refusal): Frame {
  return handshakeFrame({ case: 'refusal', value: create(RefusalSchema, refusal) });
}

/** An unknown code from a later version counts as `rejected`. */
export function refusalCode(text: string): RefusalCode {
  return Object.hasOwn(REFUSAL_CODES, text) ? (text as RefusalCode) : 'malformed';
}

export function isSameStart(a: PeerIdentity, b: PeerIdentity): boolean {
  return (
    a.brokerId === b.brokerId && a.storeId === b.storeId && a.session === b.session && a.incarnation === b.incarnation
  );
}

export function peerIdentity(handshake: Handshake): PeerIdentity {
  return {
    brokerId: brokerId(handshake.brokerId),
    storeId: toHex(handshake.storeId),
    clusterId: handshake.clusterId,
    session: handshake.session,
    incarnation: toHex(handshake.incarnation),
    featureLevel: Math.max(1, handshake.featureLevel),
    build: handshake.build.slice(0, NAME_MAX) || undefined,
    openedLsn: handshake.openedLsn === undefined ? undefined : Number(handshake.openedLsn),
    clientAddresses:
      handshake.clientAddresses.length === 0
        ? undefined
        : handshake.clientAddresses.map(({ name, host, port }) => ({ name, host, port })),
  };
}

/** `expected` has the broker that was dialed, and the nonce and stream that its response must repeat. */
export function refuseHandshake(
  policy: HandshakePolicy,
  handshake: Handshake,
  expected?: { readonly brokerId: BrokerId; readonly linkNonce: Uint8Array; readonly stream: number },
): Refusal | undefined {
  const peer = peerIdentity(handshake);
  return (
    refuseShape(handshake, expected) ??
    refuseIdentity(policy, handshake, peer, expected?.brokerId) ??
    refuseStale(policy, peer)
  );
}

/** Durably records the peer's start, so that older ones are rejected. No message of the peer may count before that. */
export async function noteStart(policy: HandshakePolicy, peer: PeerIdentity): Promise<Refusal | undefined> {
  await policy.sessions.record(peer.storeId, { session: peer.session, incarnation: peer.incarnation });
  // Another start of the store may have been noted meanwhile.
  return refuseStale(policy, peer);
}

export function refuseStale(
  policy: Pick<HandshakePolicy, 'sessions' | 'refuseRollback'>,
  peer: PeerIdentity,
): Refusal | undefined {
  const reason = refuseStart(peer, policy.sessions.highest(peer.storeId)) ?? policy.refuseRollback(peer);
  if (reason === undefined) return undefined;
  return {
    code: 'staleStore',
    reason: `Data directory ${peer.storeId} of broker ${peer.brokerId} was rejected: ${reason}`,
  };
}

function refuseShape(
  handshake: Handshake,
  expected: { readonly linkNonce: Uint8Array; readonly stream: number } | undefined,
): Refusal | undefined {
  if (handshake.versionMin > PROTOCOL_VERSION.max || handshake.versionMax < PROTOCOL_VERSION.min) {
    const ours = `${PROTOCOL_VERSION.min} to ${PROTOCOL_VERSION.max}`;
    return {
      code: 'version',
      reason: `Peer protocol versions do not overlap: ${handshake.versionMin} to ${handshake.versionMax} against ${ours}`,
    };
  }
  const shapely =
    handshake.storeId.length === STORE_ID_BYTES &&
    handshake.incarnation.length === INCARNATION_BYTES &&
    handshake.linkNonce.length === NONCE_BYTES &&
    handshake.clientAddresses.length <= CLIENT_ADDRESSES_MAX &&
    handshake.clientAddresses.every(({ name, host }) => name.length <= NAME_MAX && host.length <= NAME_MAX) &&
    handshake.stream < LINK_STREAMS;
  if (!shapely) return { code: 'malformed', reason: 'The handshake has a field of a wrong size' };
  if (expected === undefined) return undefined;
  if (handshake.stream !== expected.stream || !bytesEqual(handshake.linkNonce, expected.linkNonce)) {
    return { code: 'malformed', reason: 'The response belongs to another link' };
  }
  return undefined;
}

function refuseIdentity(
  policy: HandshakePolicy,
  handshake: Handshake,
  peer: PeerIdentity,
  dialed: BrokerId | undefined,
): Refusal | undefined {
  const { local } = policy;
  if (handshake.targetBrokerId !== local.brokerId) {
    return {
      code: 'wrongTarget',
      reason: `Broker ${peer.brokerId} expected broker ${handshake.targetBrokerId} at the address of broker ${local.brokerId}`,
    };
  }
  if (dialed !== undefined && peer.brokerId !== dialed) {
    return {
      code: 'wrongTarget',
      reason: `Broker ${peer.brokerId} responded at the address of broker ${dialed}`,
    };
  }
  if (peer.clusterId !== local.clusterId) {
    return {
      code: 'wrongCluster',
      reason: `Broker ${peer.brokerId} belongs to cluster ${peer.clusterId || '(none)'}, broker ${local.brokerId} to cluster ${local.clusterId}`,
    };
  }
  if (peer.storeId === local.storeId) {
    return {
      code: 'wrongStore',
      reason: `Brokers ${peer.brokerId} and ${local.brokerId} have the same directory id ${local.storeId}: one data directory is a copy of the other`,
    };
  }
  const unexpected = policy.refuseUnexpected(peer.brokerId);
  if (unexpected !== undefined) return unexpected;
  const reason = policy.acceptPeer(peer);
  return reason === undefined ? undefined : { code: 'wrongStore', reason };
}
