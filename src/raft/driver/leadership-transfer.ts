/**
 * One leadership transfer: asks the core, then waits until this replica steps down or a timeout passes. Nothing is lost
 * either way, because the core rejects proposals meanwhile and keeps leading if the target does not win.
 */
import type { BrokerId, ReplicaId } from '../../std/brands.ts';
import { DeadlineTimer } from '../../std/deadline-heap.ts';
import type { DriverServices } from './driver-services.ts';
import type { ReplicaView } from './replica-view.ts';

export class LeadershipTransfer {
  readonly #context: DriverServices;
  readonly #replica: ReplicaView;
  readonly #done: (moved: boolean) => void;
  readonly #timer: DeadlineTimer;

  private constructor(context: DriverServices, replica: ReplicaView, done: (moved: boolean) => void) {
    this.#context = context;
    this.#replica = replica;
    this.#done = done;
    this.#timer = new DeadlineTimer(() => this.end(false));
  }

  /** Within a pass. */
  static start(
    context: DriverServices,
    replica: ReplicaView,
    target: BrokerId | undefined,
    done: (moved: boolean) => void,
  ): void {
    const replicaId = chooseTarget(context, replica, target);
    if (replicaId === undefined || replica.transfer !== undefined) return done(false);
    const transfer = new LeadershipTransfer(context, replica, done);
    replica.transfer = transfer;
    context.deadlines.schedule(transfer.#timer, context.nowMs + 2 * context.config.electionTimeoutMs);
    const effects = replica.step({ kind: 'transferLeadership', nowMs: context.nowMs, target: replicaId });
    if (effects.refusal !== undefined) transfer.end(false);
  }

  /** `moved` is true if the leadership ended. */
  end(moved: boolean): void {
    if (this.#replica.transfer !== this) return;
    this.#replica.transfer = undefined;
    this.#context.deadlines.cancel(this.#timer);
    this.#done(moved);
  }
}

/** Brokers with a lower handicap are preferred as leaders. */
export function handicapOf(isDiskFull: boolean, isDegraded: boolean): number {
  return isDiskFull ? 2 : Number(isDegraded);
}

/** The requested voter, or the most caught-up one among those with the lowest handicap. Its broker must be fit. */
function chooseTarget(
  context: DriverServices,
  replica: ReplicaView,
  target: BrokerId | undefined,
): ReplicaId | undefined {
  if (replica.role !== 'leader' || replica.removed) return undefined;
  let best: { readonly replicaId: ReplicaId; readonly matchIndex: number; readonly handicap: number } | undefined;
  for (const member of replica.membership.voters) {
    if (member.replicaId === replica.replicaId) continue;
    if (target !== undefined && member.brokerId !== target) continue;
    const peer = context.peers.get(member.brokerId);
    if (peer?.fit !== true || peer.link === undefined || peer.exceptions.has(replica.groupId)) continue;
    const { diskFull } = peer;
    // It would hand the leadership back immediately.
    if (diskFull && target !== undefined && !context.diskFull) continue;
    const matchIndex = replica.progressOf(member.replicaId)?.matchIndex ?? 0;
    const handicap = handicapOf(diskFull, peer.health.isDegraded);
    const isBetter =
      best === undefined || (handicap === best.handicap ? matchIndex > best.matchIndex : handicap < best.handicap);
    if (isBetter) best = { replicaId: member.replicaId, matchIndex, handicap };
  }
  return best?.replicaId;
}
