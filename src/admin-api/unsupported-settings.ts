/** The fields of a config in Confluent's registry that this registry does not apply. */
const UNSUPPORTED = [
  'alias',
  'aliasForDeks',
  'compatibilityGroup',
  'compatibilityPolicy',
  'defaultMetadata',
  'overrideMetadata',
  'defaultRuleSet',
  'overrideRuleSet',
  'validateFields',
  'validateNewSchemas',
  'validateRules',
];

/** Those that ask for something. Clients also send the fields that are not set, as null, false or empty. */
export function unsupportedSettings(config: object = {}): string[] {
  return Object.entries(config).flatMap(([name, value]) => (UNSUPPORTED.includes(name) && isSet(value, 2) ? name : []));
}

function isSet(value: unknown, depth: number): boolean {
  if (typeof value !== 'object' || value === null || depth === 0) return Boolean(value);
  return Object.values(value).some((inner) => isSet(inner, depth - 1));
}
