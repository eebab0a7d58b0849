/**
 * Consumers of one client library in another process (test/verify/groups). It takes one command a line:
 *
 *     join NAME GROUP consumer|classic TOPIC|^REGEX [INSTANCE_ID]
 *     leave NAME
 *
 * and reports `NAME assigned|revoked|lost PARTITION...`, `NAME record VALUE`, `NAME error REASON` and `NAME left`.
 */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';

const LOG_CHARACTERS = 6_000;

export interface MemberEvent {
  readonly member: string;
  readonly kind: string;
  readonly partitions: readonly string[];
  readonly atMs: number;
}

export class DrivenMembers {
  /** Changes of assignments, in order. */
  readonly events: MemberEvent[] = [];
  readonly records: string[] = [];
  /** Errors of the library, and partitions that two members owned at once. */
  readonly problems: string[] = [];
  readonly left = new Set<string>();
  /** The end of the library's own log. */
  log = '';
  readonly #owners = new Map<string, string>();
  readonly #child: ChildProcessWithoutNullStreams;

  constructor(command: string, args: readonly string[]) {
    this.#child = spawn(command, args);
    createInterface({ input: this.#child.stdout }).on('line', (line) => this.#note(line));
    this.#child.stderr.on('data', (text) => {
      this.log = (this.log + text).slice(-LOG_CHARACTERS);
    });
    this.#child.on('error', (error) => this.problems.push(error.message));
    this.#child.on('exit', (code, signal) => signal ?? this.problems.push(`${command} exited with ${code}`));
  }

  send(...words: string[]): void {
    this.#child.stdin.write(`${words.join(' ')}\n`);
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  partitionsOf(member: string): string[] {
    return [...this.#owners].flatMap(([partition, owner]) => (owner === member ? partition : [])).sort();
  }

  #note(line: string): void {
    const [member = '', kind = '', ...words] = line.trim().split(' ');
    if (kind === 'record') this.records.push(words[0]!);
    else if (kind === 'left') this.left.add(member);
    else if (!['assigned', 'revoked', 'lost'].includes(kind)) this.problems.push(line);
    else if (words.length > 0) this.#move({ member, kind, partitions: words, atMs: performance.now() });
  }

  #move(event: MemberEvent): void {
    const { member, kind, partitions } = event;
    this.events.push(event);
    for (const partition of partitions) {
      const owner = this.#owners.get(partition) ?? member;
      if (kind !== 'assigned') {
        if (owner === member) this.#owners.delete(partition);
        continue;
      }
      if (owner !== member) this.problems.push(`${partition} is assigned to ${member} while ${owner} owns it`);
      this.#owners.set(partition, member);
    }
  }
}
