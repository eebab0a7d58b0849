import { allVoters } from '../core/membership.ts';
import type { Membership } from '../core/types.ts';
import type { DriverServices } from './driver-services.ts';

/**
 * An election takes two flushes in a row: the candidate's vote, then a voter's. With a fixed timeout, disks that are
 * slow but not stalled would make every candidate give up before its votes arrive.
 */
export function electionTimeoutOf(context: DriverServices, membership: Membership): number {
  const { config, peers } = context;
  let flushMs = context.flushWaitMs.value;
  for (const { brokerId } of allVoters(membership)) {
    const peer = peers.get(brokerId);
    if (peer?.fit === true) flushMs = Math.max(flushMs, peer.flushWaitMs.value);
  }
  return config.electionTimeoutMs + 2 * flushMs;
}
