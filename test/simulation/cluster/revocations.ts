/**
 * Grants and revokes a guest's permission, while the guest tries to use it. An acknowledged revocation must hold on
 * every broker that was linked to the responding one, or has started since.
 */

import type { Connection } from '../../../src/client/connection.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { createAclsApi } from '../../../src/kafka-protocol/messages/create-acls.ts';
import { deleteAclsApi } from '../../../src/kafka-protocol/messages/delete-acls.ts';
import { listOffsetsApi } from '../../../src/kafka-protocol/messages/list-offsets.ts';
import type { RaftDriver } from '../../../src/raft/driver/raft-driver.ts';
import { brokerId } from '../../../src/std/brands.ts';
import { nameOfCode } from '../../chaos/clients/outcome.ts';
import { Violation } from '../raft-oracle.ts';
import { Actor, type ActorContext } from './actor.ts';
import { imageOf } from './node-image.ts';
import type { SimulatedNode } from './simulated-node.ts';
import type { VirtualClient } from './virtual-client.ts';

const GUEST = 'guest';
const TRIES = 3;
const RETRY_MS = 50;
const TIMEOUT_MS = 5_000;
const PERMISSION = { deny: 2, allow: 3 } as const;

type Permission = keyof typeof PERMISSION;

/** A permission, revoked by removing its ACL or by adding a deny ACL. */
interface Grant {
  /** The topic need not exist. */
  readonly name: string;
  readonly takenBackBy: 'removal' | 'deny';
  isTakenBack: boolean;
}

export class RevocationWatch extends Actor {
  readonly #nodes: readonly SimulatedNode[];
  readonly #guest: VirtualClient;
  /** How often each broker's link to each peer went down or up. */
  readonly #flaps = new WeakMap<RaftDriver, Map<number, number>>();
  /** Each node's start count when the last change was acknowledged. */
  #startsThen: readonly number[] = [];
  #nextName = 0;

  /** The client of `context` is the administrator. */
  constructor(context: ActorContext, guest: VirtualClient, nodes: readonly SimulatedNode[]) {
    super(context);
    this.#guest = guest;
    this.#nodes = nodes;
  }

  protected async run(): Promise<void> {
    const { random } = this.context.client.options;
    while (this.isRunning) {
      const grant: Grant = {
        name: `guarded-${this.#nextName++}`,
        takenBackBy: random.pick(['removal', 'deny']),
        isTakenBack: false,
      };
      // An attempt without a response may take effect later, so its topic cannot be checked.
      if (await this.#change(grant, (connection) => this.#add(connection, grant.name, 'allow'))) {
        await this.#tryAtSome(grant);
        while (this.isRunning && !(await this.#takeBack(grant))) await this.context.client.rest(RETRY_MS);
        if (grant.isTakenBack) await this.#tryAtSome(grant);
      }
      await this.pace();
    }
    this.#guest.close();
  }

  /** Safe to retry, because a permission is never granted again. */
  #takeBack(grant: Grant): Promise<boolean> {
    const { name, takenBackBy } = grant;
    return this.#change({ ...grant, isTakenBack: true }, (connection) =>
      takenBackBy === 'deny' ? this.#add(connection, name, 'deny') : this.#remove(connection, name),
    ).then((isDone) => {
      grant.isTakenBack = isDone;
      return isDone;
    });
  }

  /** Sends a change to any broker. After the response, every broker that stayed linked must have the state `after`. */
  async #change(after: Grant, ask: (connection: Connection) => Promise<number>): Promise<boolean> {
    const { client } = this.context;
    const node = client.options.random.pick(this.#nodes);
    const linked = this.#linkedWith(node);
    const connection = await client.connect(node.port);
    const code = connection && (await ask(connection).catch(() => undefined));
    connection?.close();
    if (code !== ErrorCode.NONE) return false;
    this.#startsThen = this.#nodes.map(({ starts }) => starts);
    for (const other of linked()) {
      if (this.#knows(other, after) !== false) continue;
      throw new Violation(
        `Broker ${node.brokerId} acknowledged an ACL change that the linked broker ${other.brokerId} lacks`,
      );
    }
    return true;
  }

  async #add(connection: Connection, name: string, permission: Permission): Promise<number> {
    const creation = { resourceType: 2, resourceName: name, principal: `User:${GUEST}`, host: '*', operation: 8 };
    const creations = [{ ...creation, permissionType: PERMISSION[permission] }];
    const { results } = await connection.request(createAclsApi, 2, { creations }, TIMEOUT_MS);
    return results[0]!.errorCode;
  }

  async #remove(connection: Connection, name: string): Promise<number> {
    const anything = { principalFilter: null, hostFilter: null, operation: 1, permissionType: 1 };
    const filters = [{ resourceTypeFilter: 2, resourceNameFilter: name, patternTypeFilter: 3, ...anything }];
    const { filterResults } = await connection.request(deleteAclsApi, 2, { filters }, TIMEOUT_MS);
    return filterResults[0]!.errorCode;
  }

  /** Returns a function that lists the nodes that have stayed linked to this one since the call. */
  #linkedWith(node: SimulatedNode): () => SimulatedNode[] {
    const { driver, starts } = node;
    if (driver === undefined) return () => [];
    let flaps = this.#flaps.get(driver);
    if (flaps === undefined) {
      const counts = new Map<number, number>();
      driver.onBrokerLivenessChanged((id) => counts.set(id, (counts.get(id) ?? 0) + 1));
      this.#flaps.set(driver, counts);
      flaps = counts;
    }
    const known = flaps;
    const before = this.#nodes
      .filter((other) => other.driver !== undefined && driver.isBrokerLive(brokerId(other.brokerId)))
      .map((other) => ({ other, starts: other.starts, flaps: known.get(other.brokerId) }));
    return () => {
      if (node.starts !== starts || node.driver !== driver) return [];
      return before
        .filter((each) => each.other.starts === each.starts && known.get(each.other.brokerId) === each.flaps)
        .map(({ other }) => other);
    };
  }

  /** Undefined if the node has no metadata, or is not registered in them and so not waited for. */
  #knows(node: SimulatedNode, { name, takenBackBy, isTakenBack }: Grant): boolean | undefined {
    const image = imageOf(node);
    if (image?.brokers.has(brokerId(node.brokerId)) !== true) return undefined;
    const acls = [...image.security.acls.values()].filter((acl) => acl.name === name);
    const has = (permission: Permission): boolean => acls.some((acl) => acl.permission === PERMISSION[permission]);
    if (!isTakenBack) return has('allow');
    return takenBackBy === 'deny' ? has('deny') : !has('allow');
  }

  async #tryAtSome(grant: Grant): Promise<void> {
    const { random } = this.context.client.options;
    for (let left = TRIES; left > 0 && this.isRunning; left--) await this.#tryAt(random.pick(this.#nodes), grant);
  }

  /** Checks the response to the guest from a broker that must know the change. */
  async #tryAt(node: SimulatedNode, grant: Grant): Promise<void> {
    const isNew = node.starts > this.#startsThen[this.#nodes.indexOf(node)]!;
    const { starts } = node;
    if (!isNew && this.#knows(node, grant) !== true) return;
    const connection = await this.#guest.connect(node.port);
    const topics = [{ name: grant.name, partitions: [{ partitionIndex: 0, timestamp: -1 }] }];
    const answer = await connection
      ?.request(listOffsetsApi, 2, { replicaId: -1, isolationLevel: 0, topics }, this.#guest.options.requestTimeoutMs)
      .catch(() => undefined);
    connection?.close();
    if (answer === undefined || node.starts !== starts) return;
    const code = answer.topics[0]!.partitions[0]!.errorCode;
    if ((code === ErrorCode.TOPIC_AUTHORIZATION_FAILED) === grant.isTakenBack) return;
    const who = isNew ? `Broker ${node.brokerId}, which started since,` : `Broker ${node.brokerId}`;
    const what = grant.isTakenBack ? `taken back by ${grant.takenBackBy}` : 'given';
    throw new Violation(`${who} answers a guest with ${nameOfCode(code)} whose right was ${what}`);
  }
}
