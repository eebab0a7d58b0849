/** A NestJS microservice with the default Kafka transport. Prints the partition and number of each order it handles. */
import 'reflect-metadata';
import { Controller, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Ctx, EventPattern, type KafkaContext, Payload, Transport } from '@nestjs/microservices';

@Controller()
class BillingController {
  @EventPattern('orders')
  bill(@Payload() order: { id: number }, @Ctx() context: KafkaContext): void {
    console.log(JSON.stringify({ id: order.id, partition: context.getPartition() }));
  }
}

@Module({ controllers: [BillingController] })
class BillingModule {}

const service = await NestFactory.createMicroservice(BillingModule, {
  transport: Transport.KAFKA,
  options: { client: { brokers: process.argv[2]!.split(',') } },
  logger: { log: console.error, warn: console.error, error: console.error },
});
await service.listen();
