/** Collects the state of leaderless groups from all brokers, and appoints the chosen leaders. */
import pMap from 'p-map';
import type { Membership } from '../../raft/core/types.ts';
import type { RaftGroups, RecoverableGroups, ReplicaReport, SeenSurvivor } from '../../raft/raft-group.ts';
import { type BrokerId, type GroupId, METADATA_GROUP_ID, type ReplicaId, type Term } from '../../std/brands.ts';
import { definePeerService, emptyJson, json } from '../calls/peer-service.ts';
import type { SalvagedFiles, SalvagedReplicas } from '../salvage/salvaged-replicas.ts';
import type { Adoption } from './plan-salvage.ts';
import { extentOf, NO_EXTENT, type ReplicaExtent } from './replica-extent.ts';

export const SURVEY = definePeerService({
  name: 'recovery.survey',
  request: json<SurveyRequest>(),
  response: json<SurveyAnswer>(),
});
export const APPOINT = definePeerService({
  name: 'recovery.appoint',
  request: json<readonly LeaderAppointment[]>(),
  response: emptyJson,
});
export const ADOPT = definePeerService({
  name: 'recovery.adopt',
  request: json<readonly Pick<Adoption, 'replicaId' | 'newIndex'>[]>(),
  response: json<{ adopted: readonly ReplicaId[] }>(),
});

const TIMEOUT_MS = 5_000;
const READS_AT_ONCE = 16;

interface SurveyRequest {
  readonly groupIds: readonly GroupId[];
  /** Unapplied entries count towards the extents. */
  readonly readsLog?: boolean;
}

export type SurveyedReplica = ReplicaReport &
  ReplicaExtent & {
    readonly groupId: GroupId;
    readonly files?: SalvagedFiles | undefined;
    readonly hasNoFiles?: boolean;
  };

export interface Survey {
  /** The data directories that responded, by id. */
  readonly stores: ReadonlyMap<string, Pick<SurveyAnswer, 'metadataIndex'>>;
  readonly replicas: ReadonlyMap<GroupId, readonly SurveyedReplica[]>;
}

export interface LeaderAppointment {
  readonly groupId: GroupId;
  readonly survivor: SeenSurvivor & { readonly brokerId: BrokerId };
  readonly term: Term;
  readonly membership: Membership;
  /** Applied before the new leader decides anything. Base64. */
  readonly commands: readonly string[];
}

interface SurveyAnswer {
  readonly storeId: string;
  /** How far the broker has applied the metadata. */
  readonly metadataIndex: number;
  readonly replicas: readonly SurveyedReplica[];
}

type Groups = RecoverableGroups & Pick<RaftGroups, 'get' | 'request' | 'serve'>;

export class ReplicaSurvey {
  readonly #raft: Groups;
  readonly #salvaged: SalvagedReplicas;

  constructor(raft: Groups, salvaged: SalvagedReplicas) {
    this.#salvaged = salvaged;
    this.#raft = raft;
    SURVEY.serve(raft, (request) => this.#answer(request));
    ADOPT.serve(raft, async (adoptions) => {
      const adopted = adoptions.map(async ({ replicaId, newIndex }) => {
        const checkpoint = salvaged.checkpointAt(replicaId, newIndex);
        return checkpoint !== undefined && (await raft.adoptState(replicaId, checkpoint)) ? [replicaId] : [];
      });
      return { adopted: (await Promise.all(adopted)).flat() };
    });
    APPOINT.serve(raft, async (appointments) => {
      await Promise.all(appointments.map((each) => this.#appointHere(each)));
      return {};
    });
  }

  async take(groupIds: readonly GroupId[], { readsLog = false } = {}): Promise<Survey> {
    const request = { groupIds, readsLog };
    const asked = await Promise.allSettled(
      this.#raft.linkedBrokers().map((broker) => SURVEY.call(this.#raft, broker, request, TIMEOUT_MS)),
    );
    const answers = asked.flatMap((each) => (each.status === 'fulfilled' ? each.value : []));
    answers.push(await this.#answer(request));
    return {
      stores: new Map(answers.map((answer) => [answer.storeId, answer])),
      replicas: Map.groupBy(
        answers.flatMap(({ replicas }) => replicas),
        ({ groupId }) => groupId,
      ),
    };
  }

  /** The next survey shows which appointments took effect. */
  async appoint(appointments: readonly LeaderAppointment[]): Promise<void> {
    const byBroker = Map.groupBy(appointments, ({ survivor }): BrokerId => survivor.brokerId);
    await Promise.allSettled(
      Array.from(byBroker, ([broker, own]) => APPOINT.call(this.#raft, broker, own, TIMEOUT_MS)),
    );
  }

  /** Resolves with the replicas that are known to have adopted their files. */
  async adopt(adoptions: readonly Adoption[]): Promise<Set<ReplicaId>> {
    const byBroker = Map.groupBy(adoptions, ({ brokerId }) => brokerId);
    const asked = await Promise.allSettled(
      Array.from(byBroker, ([broker, own]) => ADOPT.call(this.#raft, broker, own, TIMEOUT_MS)),
    );
    return new Set(asked.flatMap((each) => (each.status === 'fulfilled' ? each.value.adopted : [])));
  }

  async #answer({ groupIds, readsLog }: SurveyRequest): Promise<SurveyAnswer> {
    const raft = this.#raft;
    const describe = async (groupId: GroupId): Promise<SurveyedReplica[]> => {
      const report = raft.reportReplica(groupId);
      if (report === undefined) return [];
      const files = report.kind === 'stateLost' ? this.#salvaged.filesOf(report.member.replicaId) : undefined;
      if (report.kind === 'stateLost' && this.#salvaged.hasNoFiles(report.member.replicaId)) {
        return [{ ...report, groupId, hasNoFiles: true, ...NO_EXTENT }];
      }
      if (report.kind !== 'survivor') return [{ ...report, groupId, files, ...NO_EXTENT }];
      const unapplied = readsLog ? raft.unappliedCommands(groupId) : undefined;
      return [{ ...report, groupId, ...(await extentOf(raft.get(groupId)?.stateMachine, unapplied)) }];
    };
    const metadataIndex = raft.get(METADATA_GROUP_ID)?.appliedIndex ?? 0;
    const replicas = (await pMap(groupIds, describe, { concurrency: READS_AT_ONCE })).flat();
    return { storeId: raft.storeId, metadataIndex, replicas };
  }

  #appointHere({ groupId, survivor, term, membership, commands }: LeaderAppointment): Promise<boolean> {
    const payloads = commands.map((command) => Buffer.from(command, 'base64'));
    return this.#raft.appointLeader(groupId, survivor, { term, membership, commands: payloads });
  }
}
