/** Three brokers of Flotilla or Kafka, each on a host of the private network. */
import { asInProduction, BUILT } from '../../test/support/broker-process.ts';
import { openConnection } from '../../test/support/clients/raw-client.ts';
import type { Properties } from '../../test/support/cluster-layout.ts';
import { ProcessCluster } from '../../test/support/process-cluster.ts';
import { KAFKA_SCRIPT, peerHome } from './peer-system.ts';
import { addressOfHost, onHost } from './private-network.ts';

export class HostedCluster extends ProcessCluster {
  /** The environment of the brokers that start from now on. */
  readonly env: NodeJS.ProcessEnv;
  readonly #command: readonly string[];

  constructor(program = asInProduction(BUILT)) {
    super({ port: 9092, program });
    this.env = { ...program.env };
    this.#command = program.command;
  }

  override address(id: number, listener: 'kafka' | 'raft' | 'http'): string {
    return `${addressOfHost(id)}:${this.portOf(id, listener)}`;
  }

  override async start(ids: readonly number[] = this.ids): Promise<void> {
    for (const id of ids) this.spawn(id, this.propertiesOf(id), { command: onHost(id, this.#command), env: this.env });
    await this.untilReady(ids);
  }

  protected propertiesOf(_id: number): Properties {
    return { 'network.trusted': true, 'raft.network.trusted': true };
  }
}

export class HostedKafka extends HostedCluster {
  constructor() {
    super({ command: [KAFKA_SCRIPT, 'serve'], env: { ...process.env, KAFKA_PEER_HOME: peerHome() } });
  }

  override async isReady(id: number): Promise<boolean> {
    const connection = await openConnection({ host: addressOfHost(id), port: this.kafkaPort(id) }).catch(
      () => undefined,
    );
    connection?.close();
    return connection !== undefined;
  }

  protected override propertiesOf(id: number): Properties {
    return {
      'process.roles': 'broker,controller',
      listeners: `PLAINTEXT://${this.address(id, 'kafka')},CONTROLLER://${this.address(id, 'raft')}`,
      'controller.listener.names': 'CONTROLLER',
      'min.insync.replicas': 2,
    };
  }
}
