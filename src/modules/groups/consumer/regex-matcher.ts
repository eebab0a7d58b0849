/**
 * Matches the regexes of one group against the cluster's topics. A member's heartbeat starts the work, because it
 * brings the member's permissions. The work runs in slices, and tests only names that are new since the last time.
 */
import { compileClientPattern } from '../../../broker/client-pattern.ts';
import type { MetadataImage } from '../../../broker/cluster/metadata/metadata-image.ts';
import type { ConsumerHost } from './consumer-host.ts';

const SLICE_NAMES_MAX = 1000;
const SLICE_MS_MAX = 4;
/** Topics are often created in a series. */
const INTERVAL_MIN_MS = 1000;

type NameTest = (name: string) => boolean;
export type MatchesFound = (key: string, names: readonly string[], metadataIndex: number) => void;

interface Matched extends Pick<MetadataImage, 'topics' | 'security'> {
  /** Before permissions. */
  readonly names: ReadonlySet<string>;
  readonly atMs: number;
}

export class RegexMatcher {
  readonly #host: Pick<ConsumerHost, 'nowMs' | 'soon'>;
  readonly #found: MatchesFound;
  readonly #matched = new Map<string, Matched>();
  /** One at a time, oldest first. */
  readonly #running = new Map<string, Iterator<void>>();

  constructor(host: Pick<ConsumerHost, 'nowMs' | 'soon'>, found: MatchesFound) {
    this.#host = host;
    this.#found = found;
  }

  /** Calls `found` if topics or ACLs may have changed. In a small cluster, that happens before this returns. */
  refresh(key: string, regex: string, image: MetadataImage, mayDescribe: NameTest): void {
    const last = this.#matched.get(key);
    if (this.#running.has(key) || (last?.topics === image.topics && last.security === image.security)) return;
    if (last !== undefined && this.#host.nowMs() - last.atMs < INTERVAL_MIN_MS) return;
    this.#running.set(key, this.#match(key, regex, image, mayDescribe));
    if (this.#running.size === 1) this.#runSlice();
  }

  /** Forgets every other regex. */
  retain(keys: ReadonlySet<string>): void {
    for (const key of [...this.#matched.keys(), ...this.#running.keys()]) {
      if (keys.has(key)) continue;
      this.#matched.delete(key);
      this.#running.delete(key);
    }
  }

  #runSlice(): void {
    const [first] = this.#running;
    if (first === undefined) return;
    const [key, work] = first;
    const endMs = this.#host.nowMs() + SLICE_MS_MAX;
    for (let count = 0; count < SLICE_NAMES_MAX && this.#host.nowMs() < endMs; count++) {
      if (!work.next().done) continue;
      this.#running.delete(key);
      break;
    }
    if (this.#running.size > 0) this.#host.soon(() => this.#runSlice());
  }

  *#match(key: string, regex: string, image: MetadataImage, mayDescribe: NameTest): Generator<void> {
    const { topics, security, appliedIndex } = image;
    const last = this.#matched.get(key);
    let pattern: NameTest | string | undefined;
    const names = new Set<string>();
    const allowed: string[] = [];
    for (const { name, isInternal } of topics.values()) {
      if (isInternal) continue;
      let isMatch = last?.names.has(name) ?? false;
      if (!last?.topics.has(name)) {
        pattern ??= compileClientPattern(regex);
        // A regex that another version accepted matches nothing.
        isMatch = typeof pattern !== 'string' && pattern(name);
      }
      if (isMatch) names.add(name);
      if (isMatch && mayDescribe(name)) allowed.push(name);
      yield;
    }
    this.#matched.set(key, { topics, security, names, atMs: this.#host.nowMs() });
    this.#found(key, allowed.sort(), appliedIndex);
  }
}
