/** Carries formation's requests over gRPC. Converts presences, and rejects wrong addresses and unknown versions. */
import { create } from '@bufbuild/protobuf';
import { type BrokerId, brokerId } from '../../std/brands.ts';
import { fromHex, toHex } from '../../std/hex.ts';
import type { VoterAddress } from '../identity/cluster-identity.ts';
import type { ClusterFormation, FormationNetwork, Presence } from '../identity/formation.ts';
import { IdentityError } from '../identity/identity-error.ts';
import { CLAIM_VERDICTS, type StoreClaim } from '../identity/store-claim.ts';
import { PROTOCOL_VERSION } from './handshake.ts';
import { HelloRefusedError } from './hello-refused-error.ts';
import {
  type Claim,
  ClaimSchema,
  HelloRequestSchema,
  HelloResponseSchema,
  type Presence as PresenceMessage,
  PresenceSchema,
  VoterSchema,
} from './peer_pb.ts';
import type { PeerEndpoint } from './peer-endpoint.ts';
import type { ProbeResult } from './probe.ts';

const ASK_TIMEOUT_MS = 1_000;
const STORE_ID_BYTES = 16;
const VOTERS_MAX = 64;
const HOST_LENGTH_MAX = 255;

/** Formation's network over the Raft port. */
export function formationNetwork(endpoint: PeerEndpoint): FormationNetwork {
  return {
    async ask(voter: VoterAddress, presence: Presence): Promise<Presence> {
      // A probe costs a hundredth of a failed gRPC call, which matters while every broker is starting.
      const result = await new Promise<ProbeResult>((resolve) => endpoint.probe(voter, ASK_TIMEOUT_MS, resolve));
      if (result !== 'listening') throw new Error(`The port of voter ${voter.brokerId} is ${result}`);
      const request = create(HelloRequestSchema, {
        presence: encodePresence(presence),
        targetBrokerId: voter.brokerId,
      });
      try {
        const response = await endpoint.hello(voter, request, ASK_TIMEOUT_MS);
        return decodePresence(response.presence);
      } catch (error) {
        if (error instanceof HelloRefusedError) throw new IdentityError(error.message);
        throw error;
      }
    },
  };
}

/** Serves Hello for the broker's lifetime. `onHello` gets each caller whose broker id is not in dispute. */
export function answerHello(
  endpoint: PeerEndpoint,
  own: BrokerId,
  formation: ClusterFormation,
  onHello: (presence: Presence) => void = () => {},
): void {
  endpoint.onHello = (request) => {
    const presence = decodePresence(request.presence);
    if (request.targetBrokerId !== own) {
      throw new HelloRefusedError(
        `Broker ${presence.brokerId} expected broker ${request.targetBrokerId} at the address of broker ${own}`,
      );
    }
    const answer = formation.answer(presence);
    if (answer.claim === undefined) onHello(presence);
    return create(HelloResponseSchema, { presence: encodePresence(answer) });
  };
}

function encodePresence(presence: Presence): PresenceMessage {
  const voters = presence.cluster?.initialVoters ?? [];
  return create(PresenceSchema, {
    versionMin: PROTOCOL_VERSION.min,
    versionMax: PROTOCOL_VERSION.max,
    brokerId: presence.brokerId,
    storeId: fromHex(presence.storeId),
    clusterId: presence.cluster?.clusterId ?? '',
    initialVoters: voters.map((voter) =>
      create(VoterSchema, {
        brokerId: voter.brokerId,
        storeId: fromHex(voter.storeId),
        host: voter.host,
        port: voter.port,
      }),
    ),
    votersDigest: presence.votersDigest,
    candidateClusterId: presence.candidateClusterId,
    raftHost: presence.address?.host ?? '',
    raftPort: presence.address?.port ?? 0,
    brokerHost: presence.brokerHost ?? '',
    replacedStoreId: fromHex(presence.replaces ?? ''),
    ...(presence.claim === undefined ? {} : { claim: encodeClaim(presence.claim) }),
  });
}

function encodeClaim({ verdict, ownerStoreId, address }: StoreClaim): Claim {
  const owner = create(VoterSchema, { storeId: fromHex(ownerStoreId), ...address });
  return create(ClaimSchema, { verdict, owner });
}

function decodeClaim({ verdict, owner }: Claim): StoreClaim {
  if (owner?.storeId.length !== STORE_ID_BYTES || owner.host.length > HOST_LENGTH_MAX || owner.port > 65_535) {
    throw new HelloRefusedError("The peer's claim on a broker id has a field of a wrong size");
  }
  return {
    verdict: CLAIM_VERDICTS.find((known) => known === verdict) ?? 'examining',
    ownerStoreId: toHex(owner.storeId),
    address: { host: owner.host, port: owner.port },
  };
}

/** Throws a {@link HelloRefusedError} for a malformed presence or an unknown version. */
function decodePresence(message: PresenceMessage | undefined): Presence {
  if (message === undefined) throw new HelloRefusedError('The peer did not identify itself');
  if (message.versionMin > PROTOCOL_VERSION.max || message.versionMax < PROTOCOL_VERSION.min) {
    throw new HelloRefusedError(
      `Peer protocol versions do not overlap: ${message.versionMin} to ${message.versionMax} against ${PROTOCOL_VERSION.min} to ${PROTOCOL_VERSION.max}`,
    );
  }
  const voters = message.initialVoters;
  const shapely =
    message.storeId.length === STORE_ID_BYTES &&
    voters.length <= VOTERS_MAX &&
    message.raftHost.length <= HOST_LENGTH_MAX &&
    message.raftPort <= 65_535 &&
    (message.replacedStoreId.length === 0 || message.replacedStoreId.length === STORE_ID_BYTES) &&
    voters.every((voter) => voter.storeId.length === STORE_ID_BYTES);
  if (!shapely) throw new HelloRefusedError("The peer's identity has a field of a wrong size");
  return {
    brokerId: brokerId(message.brokerId),
    storeId: toHex(message.storeId),
    cluster:
      message.clusterId === ''
        ? undefined
        : {
            clusterId: message.clusterId,
            initialVoters: voters.map((voter) => ({
              brokerId: brokerId(voter.brokerId),
              storeId: toHex(voter.storeId),
              host: voter.host,
              port: voter.port,
            })),
          },
    votersDigest: message.votersDigest,
    candidateClusterId: message.candidateClusterId,
    ...(message.raftHost === '' ? {} : { address: { host: message.raftHost, port: message.raftPort } }),
    ...(message.brokerHost === '' ? {} : { brokerHost: message.brokerHost }),
    ...(message.replacedStoreId.length === 0 ? {} : { replaces: toHex(message.replacedStoreId) }),
    ...(message.claim === undefined ? {} : { claim: decodeClaim(message.claim) }),
  };
}
