/** A NestJS microservice and its client, with default settings. Each message of the parent asks for one measurement. */
import { createRequire } from 'node:module';
import { closedLoop } from './closed-loop.ts';

export interface Application {
  /** Where NestJS is installed. */
  readonly modules: string;
  readonly brokers: readonly string[];
  readonly topic: string;
  readonly value: string;
  readonly callers: number;
}

const { modules, brokers, topic, value, callers }: Application = JSON.parse(process.argv[2]!);
const load = createRequire(modules);
load('reflect-metadata');
const { Controller, Module } = load('@nestjs/common');
const { NestFactory } = load('@nestjs/core');
const { ClientKafka, MessagePattern, Transport } = load('@nestjs/microservices');
const { lastValueFrom } = load('rxjs');

class EchoController {
  echo(request: unknown): unknown {
    return request;
  }
}
class EchoModule {}

// The project is compiled without decorators.
const { prototype } = EchoController;
MessagePattern(topic)(prototype, 'echo', Object.getOwnPropertyDescriptor(prototype, 'echo'));
Controller()(EchoController);
Module({ controllers: [EchoController] })(EchoModule);

const options = {
  client: { brokers, clientId: topic },
  consumer: { groupId: topic },
  subscribe: { fromBeginning: true },
};
const service = await NestFactory.createMicroservice(EchoModule, {
  transport: Transport.KAFKA,
  options,
  logger: false,
});
const client = new ClientKafka(options);
client.subscribeToResponseOf(topic);
await Promise.all([service.listen(), client.connect()]);

const request = (): Promise<unknown> => lastValueFrom(client.send(topic, { text: value }));
await request();
process.on('disconnect', () => process.exit());
process.on('message', async (seconds: number) => process.send!(await closedLoop(callers, seconds, request)));
process.send!('ready');
