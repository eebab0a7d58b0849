/** How the vendors' catalogs differ from Iceberg's reference server, according to their documentation or source. */
export interface CatalogHabits {
  /** As it appears in paths. */
  readonly prefix?: string;
  /** The only valid OAuth scope. */
  readonly scope?: string;
  /** The status for a commit that names a tag. */
  readonly tagStatus?: 400 | 409;
  /** Shows only the current snapshot, without its parent, and does not let clients expire snapshots. */
  readonly hidesHistory?: boolean;
  /** Whether a new table must or must not come with a location. */
  readonly location?: 'required' | 'rejected';
  readonly rejectsUsedSchemaIds?: boolean;
  /** Lets any commit for an empty table pass, unless it is addressed to an outdated `TABLE#COMMIT`. */
  readonly overwritesFirstSnapshot?: boolean;
  /** The status for a new table in a namespace that does not exist. */
  readonly missingNamespaceStatus?: number;
  readonly names?: RegExp;
  readonly rejectsTransforms?: boolean;
  readonly rejectedProperties?: readonly string[];
  /** Defaults for new tables. */
  readonly properties?: Readonly<Record<string, string>>;
  /** Sent with every table. */
  readonly config?: Readonly<Record<string, string>>;
  /** The bucket, which a test has to provide, does not let clients delete. */
  readonly keepsFiles?: boolean;
}

export const VENDORS = {
  Polaris: { prefix: 'analytics', scope: 'PRINCIPAL_ROLE:ALL' },
  Lakekeeper: { prefix: '0198a3c2-7d4e-7b10-8c55-3f2e9a61d0b4', config: { 's3.remote-signing-enabled': 'true' } },
  Nessie: {
    prefix: 'main%7Clake',
    tagStatus: 409,
    hidesHistory: true,
    rejectsUsedSchemaIds: true,
    overwritesFirstSnapshot: true,
    properties: { 'gc.enabled': 'false' },
  },
  Glue: { prefix: 'catalogs/111122223333', location: 'required' },
  'S3 Tables': {
    prefix: 'arn%3Aaws%3As3tables%3Aus-east-1%3A111122223333%3Abucket%2Flake',
    location: 'rejected',
    names: /^[a-z0-9_]+$/,
    keepsFiles: true,
  },
  SeaweedFS: { prefix: 'analytics', names: /^[a-z0-9_]+$/, missingNamespaceStatus: 500 },
  Unity: {
    prefix: 'catalogs/analytics',
    scope: 'all-apis',
    tagStatus: 400,
    location: 'rejected',
    rejectsTransforms: true,
    rejectedProperties: ['write.metadata.path', 'write.metadata.previous-versions-max'],
  },
} as const satisfies Record<string, CatalogHabits>;
