import type { Producer, ProducerConfig } from 'kafkajs';
import type { Load, Parts } from '../internals.ts';

export function repairProducer(_producer: Producer, _parts: Parts<ProducerConfig>, _load: Load): void {}
