/** Settings that the client and the server of grpc-js share. */
import { type ChannelOptions, logVerbosity, setLogVerbosity } from '@grpc/grpc-js';
import { MESSAGE_BYTES_MAX } from '../transport.ts';
import { FRAME_OVERHEAD_BYTES_MAX } from './frame-codec.ts';
import { KEEPALIVE_MS } from './peer-call.ts';

// grpc-js writes plain text to stderr, where a broker's log is expected to be JSON.
if (process.env.GRPC_VERBOSITY === undefined) setLogVerbosity(logVerbosity.NONE);

export const SHARED_OPTIONS: ChannelOptions = {
  'grpc.max_receive_message_length': MESSAGE_BYTES_MAX + FRAME_OVERHEAD_BYTES_MAX,
  'grpc.enable_channelz': 0,
  'grpc.keepalive_time_ms': KEEPALIVE_MS,
  'grpc.keepalive_timeout_ms': KEEPALIVE_MS,
};

/** The serializer and deserializer of every method: our codecs add and verify the checksums. */
export function unchanged(bytes: Buffer): Buffer {
  return bytes;
}
