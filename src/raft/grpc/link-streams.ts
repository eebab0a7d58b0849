/**
 * The streams that a link is made of, by version of the peer protocol.
 *
 * Version 1 has one stream for each of three channels. Version 2 gives each direction its own stream and connection:
 * Node's HTTP/2 does not read while a write is pending, so two brokers that both fill one connection would deadlock.
 * Version 3 adds the forward channel.
 */
import { CHANNEL, type Channel } from '../transport.ts';
import type { ChannelStream } from './channel-stream.ts';

/** The two directions of a channel. They are the same stream in version 1. */
export interface StreamPair {
  readonly channel: Channel;
  readonly outgoing: ChannelStream;
  readonly incoming: ChannelStream;
}

/** The numbers of the streams on which each side sends, in the order of the channels. */
const STREAM_NUMBERS = [
  { channel: CHANNEL.control, dialer: 0, acceptor: 3 },
  { channel: CHANNEL.append, dialer: 1, acceptor: 4 },
  { channel: CHANNEL.bulk, dialer: 2, acceptor: 5 },
  { channel: CHANNEL.forward, dialer: 6, acceptor: 7 },
] as const;

/** Every version has these streams. The dialer opens them first and learns the version from the answers. */
export const FIRST_STREAMS = 3;

export function streamsOf(version: number): number {
  if (version >= 3) return 8;
  return version === 2 ? 6 : FIRST_STREAMS;
}

/** The control channel runs on grpc-js. The others carry records and take the lean path. */
export function isControlStream(number: number): boolean {
  const { dialer, acceptor } = STREAM_NUMBERS[CHANNEL.control];
  return number === dialer || number === acceptor;
}

/** `streams` is indexed by stream number, the result by channel. */
export function pairStreams(streams: readonly ChannelStream[], side: 'dialer' | 'acceptor'): readonly StreamPair[] {
  return STREAM_NUMBERS.filter(({ dialer }) => dialer < streams.length).map(({ channel, dialer, acceptor }) => {
    const fromDialer = streams[dialer] as ChannelStream;
    const fromAcceptor = streams[acceptor] ?? fromDialer;
    return side === 'dialer'
      ? { channel, outgoing: fromDialer, incoming: fromAcceptor }
      : { channel, outgoing: fromAcceptor, incoming: fromDialer };
  });
}
