/**
 * The admission queue. Addresses are served round-robin, so that a busy one cannot starve the rest. Within an address
 * the newest client goes first, because the oldest have probably timed out.
 */
export interface Waiting {
  /** See `addressGroup`. */
  readonly group: string;
}

export class WaitingLine<Client extends Waiting> {
  /** In round-robin order. */
  readonly #groups = new Map<string, Client[]>();

  add(client: Client): void {
    const group = this.#groups.get(client.group);
    if (group === undefined) this.#groups.set(client.group, [client]);
    else group.push(client);
  }

  remove(client: Client): void {
    const group = this.#groups.get(client.group) ?? [];
    const position = group.indexOf(client);
    if (position >= 0) group.splice(position, 1);
    if (group.length === 0) this.#groups.delete(client.group);
  }

  /** Returns undefined if no queued address passes `mayCome`. */
  next(mayCome: (group: string) => boolean): Client | undefined {
    for (const [name, clients] of this.#groups) {
      if (!mayCome(name)) continue;
      this.#groups.delete(name);
      const client = clients.pop();
      if (clients.length > 0) this.#groups.set(name, clients);
      return client;
    }
    return undefined;
  }

  get isEmpty(): boolean {
    return this.#groups.size === 0;
  }
}
