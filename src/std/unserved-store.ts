const CLOUDS: readonly (readonly [RegExp, string])[] = [
  [/^gc?s:\/\//i, 'Google Cloud Storage'],
  [/^(abfss?|wasbs?|azure|az):\/\//i, 'Azure storage'],
];

/** Why an address cannot be used, if it is one of a cloud that has no adapter. */
export function unservedStore(address: string): string | undefined {
  const [, cloud] = CLOUDS.find(([scheme]) => scheme.test(address)) ?? [];
  return cloud && `${cloud} is not supported, only S3 and shared folders`;
}
