import type { ConnectionFacts, RequestContext } from '../../broker/network/dispatch.ts';
import { ApiKey } from '../../kafka-protocol/api-keys.ts';
import type { MetadataRequest } from '../../kafka-protocol/messages/metadata.ts';

/** `seed` is the bootstrap connection of a client whose gateway is that same broker. */
type Role = 'unknown' | 'member' | 'producer' | 'admin' | 'seed';

const ROLES: Readonly<Record<number, Role>> = {
  [ApiKey.Produce]: 'producer',
  [ApiKey.JoinGroup]: 'member',
  [ApiKey.Heartbeat]: 'member',
  // An admin joins a group to set its offsets, and stays connected afterwards.
  [ApiKey.LeaveGroup]: 'admin',
  [ApiKey.ListOffsets]: 'admin',
  [ApiKey.OffsetFetch]: 'admin',
  [ApiKey.DeleteRecords]: 'admin',
};

/** Tells from the earlier requests on kafkajs's connections which of its clients must know all brokers. */
export class KafkajsRoles {
  readonly #connections = new Map<ConnectionFacts, { readonly clientId: string | null; readonly role: Role }>();

  note(apiKey: number, context: RequestContext): void {
    const role = ROLES[apiKey];
    const known = this.#connections.get(context.connection)?.role;
    const isSettled = known === 'seed' || (known === 'member' && apiKey !== ApiKey.LeaveGroup);
    if (role !== undefined && !isSettled) this.#set(context, role);
  }

  needsAllBrokers({ allowAutoTopicCreation }: MetadataRequest, context: RequestContext, asksGateway: boolean): boolean {
    const role = this.#connections.get(context.connection)?.role;
    if (role === undefined && context.connection.apiVersionsVersion !== undefined) {
      this.#set(context, asksGateway ? 'seed' : 'unknown');
      return asksGateway;
    }
    // kafkajs asks any broker that it is connected to, so the other connections with this client id count too.
    const isAny = (wanted: Role): boolean =>
      [...this.#connections.values()].some((each) => each.clientId === context.clientId && each.role === wanted);
    return role === 'producer' || isAny('seed') || (role !== 'member' && !allowAutoTopicCreation && isAny('admin'));
  }

  #set({ connection, clientId, direct, isClosed }: RequestContext, role: Role): void {
    if (isClosed) return;
    if (!this.#connections.has(connection)) direct?.whenClosed(() => this.#connections.delete(connection));
    this.#connections.set(connection, { clientId, role });
  }
}
