/** Findings about this broker's machine and configuration. */

import type { Advice, Finding } from '../../admin-api/finding.ts';
import { advise } from '../../admin-api/finding.ts';
import { flotillaCommand } from '../../std/command-text.ts';
import { counted } from '../../std/counted.ts';
import { sizeText } from '../../std/size-text.ts';
import type { MetricSources } from '../metrics/metric-sources.ts';
import { named } from './named.ts';
import { partitionsOn } from './partitions-on.ts';

type Sources = Pick<
  MetricSources,
  | 'cluster'
  | 'disk'
  | 'walDisk'
  | 'process'
  | 'memoryShortage'
  | 'time'
  | 'scrub'
  | 'quarantinedReplicas'
  | 'listeners'
  | 'plaintextLinks'
  | 'cleaner'
>;

const DISK_SHARE_MIN = 0.1;
const CLOCK_OFFSET_MS_MAX = 10_000;
const DISAGREEMENT_MS_MAX = 60_000;
const CERTIFICATE_MS_MIN = 14 * 86_400_000;
const DESCRIPTOR_SHARE_MAX = 0.8;
const COMPACTION_MS_MAX = 3_600_000;

export function* brokerFindings(sources: Sources): Generator<Finding> {
  const broker = sources.cluster.brokerId;
  for (const find of [
    diskFindings,
    walDiskFindings,
    volatileFindings,
    memoryFindings,
    damageFindings,
    clockFindings,
    certificateFindings,
    cipherFindings,
    processFindings,
  ]) {
    for (const finding of find(sources, broker)) yield { ...finding, broker };
  }
  yield* disagreeingClocks(sources);
}

function* diskFindings({ disk, walDisk, cluster }: Sources, broker: number): Generator<Finding> {
  const { freeBytes, totalBytes, refusesProduce } = disk();
  const free = `${sizeText(freeBytes)} of ${sizeText(totalBytes)} are free`;
  const name = walDisk?.() === undefined ? 'disk' : 'data volume (log.dirs)';
  if (refusesProduce) {
    yield {
      code: 'disk-full',
      severity: 'critical',
      problem: `The ${name} of broker ${broker} is full`,
      cause: `${free}, less than disk.free.min.bytes`,
      consequence: 'The broker hands over its leaderships. If a second disk fills up, writes are rejected',
      ...waysToSpace(cluster),
    };
  } else if (totalBytes > 0 && freeBytes < DISK_SHARE_MIN * totalBytes) {
    yield {
      code: 'disk-nearly-full',
      severity: 'warning',
      problem: `The ${name} of broker ${broker} is nearly full`,
      cause: free,
      consequence: 'When it is full, this broker stops leading partitions',
      ...waysToSpace(cluster),
    };
  }
}

function* walDiskFindings({ disk, walDisk }: Sources, broker: number): Generator<Finding> {
  const volume = walDisk?.();
  // Probably one file system, where deleting records helps both. If not, this is reported once the other has space.
  if (disk().refusesProduce && disk().totalBytes === volume?.totalBytes) return;
  if (volume?.refusesProduce === true) {
    yield {
      code: 'wal-disk-full',
      severity: 'critical',
      problem: `The WAL volume (wal.dir) of broker ${broker} is full`,
      cause: `${sizeText(volume.freeBytes)} of ${sizeText(volume.totalBytes)} are free, less than the WAL may still need`,
      consequence: 'The broker hands over its leaderships. If a second disk fills up, writes are rejected',
      remedy:
        'Enlarge that volume, or free space on it outside wal.dir. Retention and deleting topics free no space there',
    };
  } else if (volume?.isTooSmall === true) {
    yield {
      code: 'wal-disk-small',
      severity: 'notice',
      problem: `The WAL volume (wal.dir) of broker ${broker} is too small for wal.max.bytes`,
      cause: `It has ${sizeText(volume.totalBytes)}, and under load the WAL may grow to twice its limit`,
      consequence: 'The broker keeps a smaller WAL and checkpoints more often, which can lower its throughput',
      remedy: 'Enlarge the volume to twice wal.max.bytes or more, or lower wal.max.bytes. Then restart the broker',
    };
  }
}

function* volatileFindings({ process }: Sources, broker: number): Generator<Finding> {
  const { volatileDirectories = [] } = process();
  if (volatileDirectories.length === 0) return;
  yield {
    code: 'volatile-storage',
    severity: 'warning',
    problem: `Broker ${broker} keeps acknowledged records on storage that does not last`,
    cause: volatileDirectories.join('. '),
    consequence: 'If that happens to a majority of the brokers at once, acknowledged records are lost',
    remedy: 'Give it a durable volume, one broker at a time: see docs/deployment.md#durable-volumes',
  };
}

/**
 * Suggests only what would work: retention does not shrink a compacted topic, and a reassignment needs a broker that
 * lacks the partition.
 */
function waysToSpace(cluster: Sources['cluster']): Advice {
  const { image, brokerId } = cluster;
  const own = [...cluster.partitions()].filter(({ topic }) => image.topics.get(topic)?.isInternal === false);
  const sizes = new Map<string, number>();
  for (const { topic, sizeBytes, hasRetention } of own) {
    if (hasRetention !== false) sizes.set(topic, (sizes.get(topic) ?? 0) + sizeBytes);
  }
  const [largest] = [...sizes].sort(([, some], [, other]) => other - some)[0] ?? [];
  const others = cluster.liveBrokers().filter((id) => id !== brokerId && !image.drained.has(id)).length;
  const canMove = partitionsOn(image, brokerId, ({ replicas }) => replicas.length <= others).length > 0;
  const ways = 'Give it a larger disk, delete a topic';
  if (largest !== undefined) {
    const command = flotillaCommand('topics', 'alter', { operand: largest }, 'retention.bytes=BYTES');
    return advise(`${ways}, ${canMove ? 'drain the broker' : 'add a broker'}, or lower the retention`, command);
  }
  return canMove
    ? advise(`${ways}, or move its partitions away`, `flotilla drain ${brokerId}`)
    : { remedy: `${ways}, or add a broker` };
}

function* memoryFindings({ memoryShortage }: Sources): Generator<Finding> {
  if (memoryShortage === undefined) return;
  yield {
    code: 'memory-small',
    severity: 'warning',
    ...memoryShortage,
    cause: 'The budgets for requests and responses do not fit into the memory of the container, service or machine',
    consequence: 'The kernel may kill the broker during a burst of traffic',
  };
}

function* damageFindings({ scrub, quarantinedReplicas }: Sources, broker: number): Generator<Finding> {
  const damaged = scrub()?.damagedReplicas ?? 0;
  if (damaged > 0) {
    yield {
      code: 'damaged-files',
      severity: 'warning',
      problem: `Broker ${broker} has corrupt files in ${counted(damaged, 'partition')}`,
      cause: 'Files are missing, or the disk returned read errors or different bytes than were written',
      consequence: 'Other replicas repair the files. If this finding persists, no running replica has these records',
      remedy:
        "The broker's log names the files. Unless files are missing, replace the disk if the corruption keeps growing",
    };
  }
  const quarantined = quarantinedReplicas();
  if (quarantined > 0) {
    yield {
      code: 'barred-replicas',
      severity: 'warning',
      problem: `Broker ${broker} has ${counted(quarantined, 'quarantined replica')}`,
      cause: 'They lost data on disk, so they can neither vote nor lead',
      consequence:
        'They are being re-replicated from their leaders. Until then, losing another broker can take these partitions offline',
      remedy: 'Do not restart another broker until they are repaired. Those without a leader need flotilla recover',
    };
  }
}

function* clockFindings({ time }: Sources, broker: number): Generator<Finding> {
  const offsetMs = time.ownOffsetMs();
  if (offsetMs !== undefined && Math.abs(offsetMs) > CLOCK_OFFSET_MS_MAX) {
    yield {
      code: 'clock-off',
      severity: 'warning',
      problem: `The clock of broker ${broker} is ${Math.round(Math.abs(offsetMs) / 1000)} s ${offsetMs > 0 ? 'ahead' : 'behind'}`,
      cause: 'Most brokers agree on a different time',
      consequence: 'Its timestamps are wrong, and its log lines cannot be compared with those of other brokers',
      remedy: 'Start time synchronization on that machine (chrony, systemd-timesyncd)',
    };
  }
}

function* disagreeingClocks({ time }: Sources): Generator<Finding> {
  if (time.disagreementMs() > DISAGREEMENT_MS_MAX) {
    yield {
      code: 'clocks-disagree',
      severity: 'warning',
      problem: 'The clocks of the brokers disagree',
      cause: 'No majority of the metadata voters agrees on the time, or too few of them are online',
      consequence: 'Time-based retention is paused, so disks fill up. Delayed jobs may be late',
      remedy: 'Start time synchronization on all machines, and start any offline brokers',
    };
  }
}

function* certificateFindings({ listeners, plaintextLinks }: Sources, broker: number): Generator<Finding> {
  for (const { listener, certificate } of listeners.certificates) {
    const leftMs = certificate.expiresMs - listeners.wallMs();
    const days = Math.floor(Math.abs(leftMs) / 86_400_000);
    if (leftMs < CERTIFICATE_MS_MIN) {
      yield {
        code: 'certificate-expires',
        severity: leftMs < 0 ? 'critical' : 'warning',
        problem: `The certificate of listener ${listener} of broker ${broker} ${leftMs < 0 ? `expired ${counted(days, 'day')} ago` : `expires in ${counted(days, 'day')}`}`,
        cause: 'It has not been renewed',
        consequence: 'Clients refuse to connect once it has expired',
        remedy: 'Write a new certificate to ssl.keystore.location. The broker loads it without a restart',
      };
    }
    if (certificate.isRefused) {
      yield {
        code: 'certificate-refused',
        severity: 'warning',
        problem: `Broker ${broker} rejected the new certificate of listener ${listener}`,
        cause: "It is unreadable, does not match its key, or has no chain to its CA. The broker's log says which",
        consequence: 'The broker keeps using the old certificate until it expires',
        remedy: 'Fix the file at ssl.keystore.location, and send SIGHUP to the broker',
      };
    }
  }
  const open = plaintextLinks();
  if (listeners.openCount > 0) {
    yield {
      code: 'open-listener',
      severity: 'notice',
      problem: `Broker ${broker} accepts remote clients without authentication`,
      cause: 'A listener that other machines can reach requires neither SASL nor a client certificate',
      consequence: 'Anyone who can reach the port can read, write and delete everything',
      remedy: 'Turn on authentication (security.md), or listen on 127.0.0.1 only',
    };
  } else if (open > 0 && listeners.certificates.length > 0) {
    yield {
      code: 'plaintext-links',
      severity: 'notice',
      problem: `Broker ${broker} talks to ${counted(open, 'broker')} without TLS`,
      cause: 'raft.tls.mode is not set to required everywhere',
      consequence: 'Records cross the network between brokers in plain text, although clients use TLS',
      remedy: 'Raise raft.tls.mode on all brokers, one step at a time (security.md)',
    };
  }
}

function* cipherFindings({ listeners }: Sources, broker: number): Generator<Finding> {
  for (const { listener, certificate } of listeners.certificates) {
    const [first, ...others] = new Set(
      Array.from(certificate.weakClients ?? [], ({ address, suite }) => `${address} with ${suite}`),
    );
    if (first === undefined) continue;
    yield {
      code: 'weak-cipher-suite',
      severity: 'notice',
      problem: `Clients use a weak cipher suite on listener ${listener} of broker ${broker}: ${first}${others.length === 0 ? '' : `, and ${others.length} more`}`,
      cause: 'They offer only TLS 1.2 suites with CBC or RSA key exchange',
      consequence: "CBC is open to timing attacks. With RSA key exchange, the broker's key decrypts recorded traffic",
      remedy: 'Update these clients or their TLS settings. Then set ssl.cipher.suites, which keeps such clients out',
    };
  }
}

function* processFindings({ process, cleaner }: Sources, broker: number): Generator<Finding> {
  const { descriptorsMax, openDescriptors } = process();
  const open = openDescriptors?.();
  if (open !== undefined && descriptorsMax !== undefined && open > DESCRIPTOR_SHARE_MAX * descriptorsMax) {
    yield {
      code: 'descriptors',
      severity: 'warning',
      problem: `Broker ${broker} is using ${open} of its ${descriptorsMax} file descriptors`,
      cause: 'The limit of open files is too low for its clients and partitions',
      consequence: 'New clients are rejected once the limit is reached',
      remedy: 'Start it with a higher limit (ulimit -n, LimitNOFILE)',
    };
  }
  const behindMs = cleaner()?.behindMs ?? 0;
  const waiting = cleaner()?.waitingForRoom ?? [];
  if (waiting.length > 0) {
    const missing = Math.max(2 ** 20, ...waiting.map(({ missingBytes }) => missingBytes));
    yield {
      code: 'compaction-lacks-space',
      severity: 'warning',
      problem: `Broker ${broker} cannot compact ${named(waiting.map(({ name }) => name))}`,
      cause: `The new files do not fit beside the old ones: ${sizeText(missing)} more must be free`,
      consequence: 'These partitions grow, and deleted keys stay on the disk',
      remedy: 'Free that much space or enlarge the disk. Compaction then resumes by itself',
    };
  } else if (behindMs > COMPACTION_MS_MAX) {
    yield {
      code: 'compaction-behind',
      severity: 'warning',
      problem: `Compaction on broker ${broker} has been lagging for ${Math.floor(behindMs / 3_600_000)} h`,
      cause: "Compacted topics are written faster than the cleaner's I/O limit lets it compact them",
      consequence: 'These topics grow',
      ...advise('Raise the limit', 'flotilla configs set --cluster log.cleaner.io.max.bytes.per.second=BYTES'),
    };
  }
}
