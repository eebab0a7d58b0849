import 'reflect-metadata';
import { Controller, type INestMicroservice, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Ctx, EventPattern, type KafkaContext, type KafkaOptions, Payload, Transport } from '@nestjs/microservices';

interface Order {
  id: string;
  prices: number[];
}

@Controller()
class BillingController {
  @EventPattern<string>('orders')
  async bill(@Payload() { id, prices }: Order, @Ctx() context: KafkaContext): Promise<void> {
    const value = JSON.stringify({ total: prices.reduce((sum, price) => sum + price, 0) });
    await context.getProducer().send({ topic: 'invoices', messages: [{ key: id, value }] });
  }
}

@Module({ controllers: [BillingController] })
class BillingModule {}

export async function startBilling(brokers: string[]): Promise<INestMicroservice> {
  const app = await NestFactory.createMicroservice<KafkaOptions>(BillingModule, {
    transport: Transport.KAFKA,
    options: { client: { brokers }, consumer: { groupId: 'billing' }, producer: { idempotent: true } },
    logger: false,
  });
  await app.listen();
  return app;
}
