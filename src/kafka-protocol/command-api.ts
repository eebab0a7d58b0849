/**
 * The APIs for Flotilla's own commands (src/admin-api). ApiVersions omits them, so that clients see no unknown keys.
 * Options and results are JSON, sent as bytes because they can exceed the string limit.
 */
import { type Api, defineApi } from './api.ts';
import { bytes, int16, int32, string, text } from './schema.ts';

/** The largest request. Parsed, JSON takes up to twenty times its size. */
export const COMMAND_BYTES_MAX = 4 * 2 ** 20;

const REQUEST = { command: string('0+'), options: bytes('0+') };
const RESPONSE = {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  errorMessage: text('0+', { nullable: '0+' }),
  result: bytes('0+'),
};
const COMMON = { versions: '0', isPrivate: true, flexible: '0+', response: RESPONSE } as const;

export type CommandApi = Api<typeof REQUEST, typeof RESPONSE>;

export function defineCommandApi(key: number, name: string): CommandApi {
  return defineApi({ ...COMMON, key, name, request: REQUEST });
}

export const lakeApi = defineApi({
  ...COMMON,
  key: 10_000,
  name: 'Lake',
  request: { command: REQUEST.command, topic: string('0+', { nullable: '0+' }), options: REQUEST.options },
});
export const backupApi = defineCommandApi(10_001, 'Backup');
export const restoreApi = defineCommandApi(10_002, 'Restore');
export const placementApi = defineCommandApi(10_003, 'Placement');
export const doctorApi = defineCommandApi(10_004, 'Doctor');
export const recoveryApi = defineCommandApi(10_005, 'Recovery');
export const mirrorApi = defineCommandApi(10_010, 'Mirror');
