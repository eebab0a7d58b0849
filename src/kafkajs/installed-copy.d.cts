import type { Kafka } from 'kafkajs';
import type { Modules } from './internals.ts';
import type { Manifest } from './repairs.ts';

export declare function loadManifest(): Manifest;
export declare function loadClient(): typeof Kafka;
export declare function loadEntryPoint(): unknown;
export declare const loaders: { readonly [Path in keyof Modules]: () => Modules[Path] };
