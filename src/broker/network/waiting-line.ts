/**
 * Who waits to come in. Addresses take turns, so that one with a thousand clients does not keep the others out; of one address the newest goes first, because the oldest have given up.
 */
export interface Waiting {
  /** Of the address. */
  readonly group: string;
}

export class WaitingLine<Client extends Waiting> {
  /** In the order of their turns. */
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

  /** Undefined: nobody waits whose address may come now. */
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
