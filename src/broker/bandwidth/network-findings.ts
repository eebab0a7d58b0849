import { advise, type Finding } from '../../admin-api/finding.ts';
import type { BrokerId } from '../../std/brands.ts';
import { HANDED_OVER } from '../findings/activity-findings.ts';
import type { NetworkComparison } from './network-comparison.ts';

export function* networkFindings(broker: BrokerId, { slow, fullLinks }: NetworkComparison): Generator<Finding> {
  if (slow !== undefined) {
    yield {
      code: 'slow-network',
      severity: 'warning',
      broker,
      problem: `The network of broker ${broker} is slow`,
      cause: `It carried ${rateText(slow.bytesPerSecond)}, and those of brokers ${slow.faster.join(', ')} at least ${rateText(slow.fasterBytesPerSecond)}`,
      consequence: `${HANDED_OVER}. Its replicas may fall behind`,
      remedy:
        'Check its link speed (ethtool), dropped packets (ip -s link), other traffic, and limits on its bandwidth',
    };
  } else if (fullLinks.length > 0) {
    yield {
      code: 'links-full',
      severity: 'notice',
      broker,
      problem: `Broker ${broker} has more to send to broker${fullLinks.length === 1 ? '' : 's'} ${fullLinks.join(', ')} than the network carries`,
      cause: 'Unless a broker is reported as slow, producers or snapshot transfers are using all the bandwidth',
      consequence: 'The busiest partitions are slowed down, and their replicas may fall behind',
      ...advise(
        'Add bandwidth, or let the largest producers compress or slow down. If replicas are being copied',
        'flotilla cluster throttle MB_PER_SECOND',
      ),
    };
  }
}

function rateText(bytesPerSecond: number): string {
  return `${Number(((8 * bytesPerSecond) / 1e6).toPrecision(2))} Mbit/s`;
}
