import { advise, type Finding } from '../../admin-api/finding.ts';
import type { MetadataImage } from '../../broker/cluster/metadata/metadata-image.ts';
import { LEVEL } from '../../std/feature-level.ts';

export function* registryFindings({ featureLevel }: Pick<MetadataImage, 'featureLevel'>): Generator<Finding> {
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
}
