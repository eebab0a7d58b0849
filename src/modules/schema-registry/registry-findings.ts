import { advise, type Finding } from '../../admin-api/finding.ts';
import { SCHEMA_STATE_BYTES_MAX } from '../../broker/cluster/changes/edit-schemas.ts';
import type { MetadataImage } from '../../broker/cluster/metadata/metadata-image.ts';
import { LEVEL } from '../../std/feature-level.ts';
import { sizeText } from '../../std/size-text.ts';

export function* registryFindings({
  featureLevel,
  schemas,
}: Pick<MetadataImage, 'featureLevel' | 'schemas'>): Generator<Finding> {
  if (featureLevel < LEVEL.schemas) {
    yield {
      code: 'registry-needs-level',
      severity: 'warning',
      problem: 'The schema registry accepts no schemas',
      cause: `It needs feature level ${LEVEL.schemas}, and the cluster is at ${featureLevel}`,
      consequence: 'Producers that register a schema fail',
      ...advise('Upgrade all brokers, then raise the level', 'flotilla cluster raise'),
    };
  }
  if (schemas.sizeBytes > 0.8 * SCHEMA_STATE_BYTES_MAX) {
    yield {
      code: 'registry-nearly-full',
      severity: 'warning',
      problem: `The schema registry uses ${sizeText(schemas.sizeBytes)} of its ${sizeText(SCHEMA_STATE_BYTES_MAX)}`,
      cause: `It has ${schemas.schemas.size} schemas. Soft-deleted ones keep their space`,
      consequence: 'At the limit, producers that register a new schema fail',
      ...advise('Delete the subjects that no record uses any more', 'flotilla schemas delete SUBJECT --permanent'),
    };
  }
}
