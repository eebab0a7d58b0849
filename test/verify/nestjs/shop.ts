/** A NestJS application that emits orders through a default ClientKafka. Prints the numbers of those that succeeded. */
import 'reflect-metadata';
import { setTimeout as pause } from 'node:timers/promises';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { type ClientKafka, ClientsModule, Transport } from '@nestjs/microservices';
import { lastValueFrom, type Observable } from 'rxjs';

const options = { client: { brokers: process.argv[2]!.split(',') } };

@Module({ imports: [ClientsModule.register([{ name: 'KAFKA', transport: Transport.KAFKA, options }])] })
class ShopModule {}

const application = await NestFactory.createApplicationContext(ShopModule, {
  logger: { log: console.error, warn: console.error, error: console.error },
});
const client = application.get<ClientKafka>('KAFKA');
await client.connect();

let next = 0;

async function emitForever(count: number, emit: (ids: number[]) => Observable<unknown>): Promise<never> {
  for (; ; await pause(20)) {
    const ids = Array.from({ length: count }, () => next++);
    await lastValueFrom(emit(ids)).then(
      () => console.log(JSON.stringify(ids)),
      (error: Error) => console.error(error.message),
    );
  }
}

await Promise.all([
  emitForever(1, ([id]) => client.emit('orders', { id })),
  emitForever(1, ([id]) => client.emit('orders', { key: `${id}`, value: { id } })),
  emitForever(61, (ids) => client.emitBatch('orders', { messages: ids.map((id) => ({ value: { id } })) })),
  emitForever(61, (ids) =>
    client.emitBatch('orders', { messages: ids.map((id) => ({ key: `${id}`, value: { id } })) }),
  ),
]);
