import { readdirSync, readFileSync, statSync } from 'node:fs';
import { totalmem } from 'node:os';

export interface NodeProcessFacts {
  readonly residentBytes: number;
  readonly heapUsedBytes: number;
  readonly externalBytes: number;
  /** Resident memory outside V8's heap and buffers: code, and freed memory that the C allocator retains. */
  readonly unaccountedBytes: number;
  readonly cpuSeconds: number;
  readonly startTimeSeconds: number;
  readonly openDescriptors: () => number | undefined;
}

export function nodeProcessFacts(): NodeProcessFacts {
  const { rss, heapUsed, heapTotal, external } = process.memoryUsage();
  const { user, system } = process.cpuUsage();
  return {
    residentBytes: rss,
    heapUsedBytes: heapUsed,
    externalBytes: external,
    // Can be negative, because untouched buffers are not resident.
    unaccountedBytes: Math.max(0, rss - heapTotal - external),
    cpuSeconds: (user + system) / 1e6,
    startTimeSeconds: performance.timeOrigin / 1000,
    openDescriptors,
  };
}

/** Undefined if the OS does not report it. */
function openDescriptors(): number | undefined {
  // Linux 6.2+ reports the count as the size. Listing thousands of entries would block the event loop.
  const counted = statSync('/proc/self/fd', { throwIfNoEntry: false })?.size ?? 0;
  if (counted > 0) return counted;
  try {
    // Exclude the descriptor used for the listing.
    return readdirSync('/dev/fd').length - 1;
  } catch {
    return undefined;
  }
}

/** The soft limit on descriptors, which Node has already raised as far as it can. */
export function descriptorsMax(): number {
  // Windows has no such setting.
  if (process.platform === 'win32') return Number.POSITIVE_INFINITY;
  let limits = '';
  try {
    limits = readFileSync('/proc/self/limits', 'utf8');
  } catch {
    // Not Linux: fall back to the much slower diagnostic report.
  }
  const [, limit] = /^Max open files\s+(\S+)/m.exec(limits) ?? [];
  const reported = limit ?? (process.report.getReport() as DiagnosticReport).userLimits?.open_files?.soft;
  const count = Number(reported ?? 'unlimited');
  return Number.isNaN(count) ? Number.POSITIVE_INFINITY : count;
}

interface DiagnosticReport {
  readonly userLimits?: { readonly open_files?: { readonly soft: number | string } };
}

/** The limit of this process's container or service, or else the machine's memory. */
export function memoryBytesMax(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);
}
