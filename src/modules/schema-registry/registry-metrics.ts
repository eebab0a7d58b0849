import { SCHEMA_STATE_BYTES_MAX } from '../../broker/cluster/changes/edit-schemas.ts';
import type { SchemaState } from '../../broker/cluster/schemas/schema-state.ts';
import { type MetricTable, registerCounter, registerGauge } from '../../broker/metrics/collected-metric.ts';
import { sizeText } from '../../std/size-text.ts';

interface RegistrySources {
  state(): SchemaState;
  /** Counts by HTTP status. */
  readonly responses: ReadonlyMap<number, number>;
}

export const REGISTRY_METRICS: MetricTable<RegistrySources> = {
  title: 'Schema registry',
  register(registry, sources) {
    registerGauge(
      registry,
      { name: 'schema_registry_schemas', help: 'Schemas in the built-in registry, including soft-deleted ones' },
      () => sources.state().schemas.size,
    );
    registerGauge(
      registry,
      {
        name: 'schema_registry_bytes',
        help: "Size of the registry's state, after compression",
        watch: `near the limit of ${sizeText(SCHEMA_STATE_BYTES_MAX)}`,
      },
      () => sources.state().sizeBytes,
    );
    registerCounter(
      registry,
      {
        name: 'schema_registry_responses_total',
        help: 'Responses of the registry, by HTTP status',
        watch: 'status 500: no quorum',
      },
      () => Array.from(sources.responses, ([status, value]) => ({ labels: { status }, value })),
    );
  },
};
