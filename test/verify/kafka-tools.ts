/** Runs Kafka's tools in one JVM (programs/KafkaTools.java), which lives as long as the test file. */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { afterAll, expect } from 'vitest';

/** The classes that Kafka's scripts start, relative to org.apache.kafka.tools. */
const CLASSES: Readonly<Record<string, string>> = {
  acls: 'AclCommand',
  'broker-api-versions': 'BrokerApiVersionsCommand',
  'client-metrics': 'ClientMetricsCommand',
  cluster: 'ClusterTool',
  configs: 'ConfigCommand',
  'console-consumer': 'consumer.ConsoleConsumer',
  'console-producer': 'ConsoleProducer',
  'console-share-consumer': 'consumer.ConsoleShareConsumer',
  'consumer-groups': 'consumer.group.ConsumerGroupCommand',
  'consumer-perf-test': 'ConsumerPerformance',
  'delegation-tokens': 'DelegationTokenCommand',
  'delete-records': 'DeleteRecordsCommand',
  'dump-log': 'DumpLogSegments',
  'e2e-latency': 'EndToEndLatency',
  features: 'FeatureCommand',
  'get-offsets': 'GetOffsetShell',
  groups: 'GroupsCommand',
  'leader-election': 'LeaderElectionCommand',
  'log-dirs': 'LogDirsCommand',
  'metadata-quorum': 'MetadataQuorumCommand',
  'producer-perf-test': 'ProducerPerformance',
  'reassign-partitions': 'reassign.ReassignPartitionsCommand',
  'share-consumer-perf-test': 'ShareConsumerPerformance',
  'share-groups': 'consumer.group.ShareGroupCommand',
  'streams-application-reset': 'StreamsResetter',
  'streams-groups': 'streams.StreamsGroupCommand',
  topics: 'TopicCommand',
  transactions: 'TransactionsCommand',
  'verifiable-consumer': 'VerifiableConsumer',
  'verifiable-producer': 'VerifiableProducer',
  'verifiable-share-consumer': 'VerifiableShareConsumer',
};

export interface RunningTool {
  /** Both streams. */
  output: string;
  readonly exitCode: Promise<number>;
  /** Like Ctrl-C. */
  stop(): Promise<number>;
}

export class KafkaTools {
  readonly #child = spawn('kafka-tools', { stdio: ['pipe', 'pipe', 'inherit'] });
  readonly #running: { readonly tool: RunningTool; readonly end: (code: number) => void }[] = [];
  readonly #bootstrap: () => string;

  constructor(bootstrap: () => string) {
    this.#bootstrap = bootstrap;
    createInterface({ input: this.#child.stdout }).on('line', (line) => {
      const { id, text, code } = JSON.parse(line) as { id: number; text?: string; code: number };
      if (text === undefined) this.#running[id]!.end(code);
      else this.#running[id]!.tool.output += text;
    });
    this.#child.on('close', () => {
      for (const { end } of this.#running) end(-1);
    });
    afterAll(() => void this.#child.kill());
  }

  /** `line` is split at spaces. It names the tool without `kafka-`, and `@` stands for --bootstrap-server. */
  start(line: string, input = ''): RunningTool {
    const [name = '', ...words] = line.split(' ');
    const args = words.flatMap((word) => (word === '@' ? ['--bootstrap-server', this.#bootstrap()] : word));
    const main = `org.apache.kafka.tools.${CLASSES[name]}`;
    const id = this.#running.length;
    let end!: (code: number) => void;
    const exitCode = new Promise<number>((resolve) => {
      end = resolve;
    });
    const stop = (): Promise<number> => {
      this.#send({ id });
      return exitCode;
    };
    const tool = { output: '', exitCode, stop };
    this.#running.push({ tool, end });
    this.#send({ id, main, args, input });
    return tool;
  }

  /** Some tools print an exception and still exit with 0. */
  async succeeds(line: string, input = ''): Promise<string> {
    const tool = this.start(line, input);
    expect(await tool.exitCode, `kafka-${line}\n${tool.output}`).toBe(0);
    expect(tool.output, `kafka-${line}`).not.toMatch(/Exception|^Error/m);
    return tool.output;
  }

  /** The output, whatever the exit code. */
  async prints(line: string): Promise<string> {
    const tool = this.start(line);
    await tool.exitCode;
    return tool.output;
  }

  #send(command: object): void {
    this.#child.stdin.write(`${JSON.stringify(command)}\n`);
  }
}
