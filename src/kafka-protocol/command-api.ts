/**
 * APIs for commands of `flotilla`. They are not Kafka's, and not in ApiVersions, so that no client meets a key that it does not know.
 * Options and result are JSON, as bytes: strings may not have what a thousand partitions need.
 */
import { type Api, defineApi } from './api.ts';
import { bytes, int16, int32, string, text } from './schema.ts';

/** The largest request. Parsed, JSON takes up to twenty times its size. */
export const COMMAND_BYTES_MAX = 4 * 2 ** 20;

export const COMMAND_RESPONSE = {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  errorMessage: text('0+', { nullable: '0+' }),
  result: bytes('0+'),
};

const COMMAND_REQUEST = {
  command: string('0+'),
  options: bytes('0+'),
};

export type CommandApi = Api<typeof COMMAND_REQUEST, typeof COMMAND_RESPONSE>;

/** Of the broker that leads the metadata. */
export function defineCommandApi(key: number, name: string): CommandApi {
  return defineApi({
    key,
    name,
    versions: '0',
    isPrivate: true,
    flexible: '0+',
    request: COMMAND_REQUEST,
    response: COMMAND_RESPONSE,
  });
}
