/** A member of a classic group, in the coordinator's memory. */
import type { DurableMember } from '../group-command.ts';
import type { JoinRequest, JoinResult, SyncResult } from '../group-requests.ts';
import { type Protocol, sameProtocols } from './select-protocol.ts';

export class GroupMember {
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  clientId: string;
  clientHost: string;
  sessionTimeoutMs: number;
  rebalanceTimeoutMs: number;
  protocols: readonly Protocol[];
  assignment: Uint8Array = new Uint8Array(0);
  /** The parked JoinGroup and SyncGroup. Each gets exactly one response. */
  awaitingJoin: ((result: JoinResult) => void) | undefined;
  awaitingSync: ((result: SyncResult) => void) | undefined;
  /** On the monotonic clock. It does not apply while the member has a parked request. */
  sessionDeadlineMs = 0;
  /** Whether it has sent SyncGroup in the current generation. */
  hasSynced = false;

  constructor(
    identity: { memberId: string; groupInstanceId: string | null },
    facts: Pick<JoinRequest, 'clientId' | 'clientHost' | 'sessionTimeoutMs' | 'rebalanceTimeoutMs' | 'protocols'>,
  ) {
    this.memberId = identity.memberId;
    this.groupInstanceId = identity.groupInstanceId;
    this.clientId = facts.clientId;
    this.clientHost = facts.clientHost;
    this.sessionTimeoutMs = facts.sessionTimeoutMs;
    this.rebalanceTimeoutMs = facts.rebalanceTimeoutMs;
    this.protocols = facts.protocols;
  }

  /** Restores a member after a failover. Only the selected protocol is known. */
  static fromDurable(member: DurableMember, protocol: string): GroupMember {
    const restored = new GroupMember(member, {
      ...member,
      protocols: [{ name: protocol, metadata: member.subscription }],
    });
    restored.assignment = member.assignment;
    restored.hasSynced = true;
    return restored;
  }

  get isParked(): boolean {
    return this.awaitingJoin !== undefined || this.awaitingSync !== undefined;
  }

  /** Applies a rejoin. Returns whether the protocols changed. */
  update(request: JoinRequest): boolean {
    const changed = !sameProtocols(this.protocols, request.protocols);
    this.protocols = request.protocols;
    this.sessionTimeoutMs = request.sessionTimeoutMs;
    this.rebalanceTimeoutMs = request.rebalanceTimeoutMs;
    this.clientId = request.clientId;
    this.clientHost = request.clientHost;
    return changed;
  }

  metadataFor(protocolName: string | undefined): Uint8Array {
    return this.protocols.find(({ name }) => name === protocolName)?.metadata ?? new Uint8Array(0);
  }

  toDurable(protocolName: string | undefined, assignment: Uint8Array): DurableMember {
    return {
      memberId: this.memberId,
      groupInstanceId: this.groupInstanceId,
      clientId: this.clientId,
      clientHost: this.clientHost,
      rebalanceTimeoutMs: this.rebalanceTimeoutMs,
      sessionTimeoutMs: this.sessionTimeoutMs,
      subscription: this.metadataFor(protocolName),
      assignment,
    };
  }

  answerJoin(result: JoinResult): void {
    const answer = this.awaitingJoin;
    this.awaitingJoin = undefined;
    answer?.(result);
  }

  answerSync(result: SyncResult): void {
    const answer = this.awaitingSync;
    this.awaitingSync = undefined;
    answer?.(result);
  }
}
