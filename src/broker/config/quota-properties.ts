import { int } from './config-definition.ts';

export const QUOTA_PROPERTIES = {
  'quota.window.num': int({
    default: 11,
    min: 2,
    max: 3600,
    documentation:
      'Number of quota windows. An idle client can use the combined quota of all windows but one in a single burst.',
  }),
  'quota.window.size.seconds': int({
    default: 1,
    min: 1,
    max: 3600,
    documentation: 'Length of a quota window.',
  }),
};
