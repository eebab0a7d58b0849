import type { Kafka } from 'kafkajs';
import type { Modules } from './internals.ts';
import type { Manifest } from './repairs.ts';

export declare const manifest: Manifest;
export declare const Client: typeof Kafka;
export declare function loadEntryPoint(): unknown;
export declare const loaders: { readonly [Path in keyof Modules]: () => Modules[Path] };
