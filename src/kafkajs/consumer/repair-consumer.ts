import type { Consumer, ConsumerConfig } from 'kafkajs';
import type { Load, Parts } from '../internals.ts';

export function repairConsumer(_consumer: Consumer, _parts: Parts<ConsumerConfig>, _load: Load): void {}
