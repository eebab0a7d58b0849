/**
 * The streams that a link is made of. Each direction of a channel has its own stream and connection: Node's HTTP/2 does
 * not read while a write is pending, so two brokers that both fill one connection would deadlock.
 */
import { CHANNEL, type Channel } from '../transport.ts';
import type { ChannelStream } from './channel-stream.ts';

/** The two directions of a channel. */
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

export const LINK_STREAMS = 2 * STREAM_NUMBERS.length;
/** The dialer opens the others only after these are accepted, so that a failed attempt costs few connections. */
export const FIRST_STREAMS = 3;

/** The control channel runs on grpc-js. The others carry records and take the lean path. */
export function isControlStream(number: number): boolean {
  const { dialer, acceptor } = STREAM_NUMBERS[CHANNEL.control];
  return number === dialer || number === acceptor;
}

/** `streams` is indexed by stream number, the result by channel. */
export function pairStreams(streams: readonly ChannelStream[], side: 'dialer' | 'acceptor'): readonly StreamPair[] {
  return STREAM_NUMBERS.map(({ channel, dialer, acceptor }) => {
    const fromDialer = streams[dialer] as ChannelStream;
    const fromAcceptor = streams[acceptor] as ChannelStream;
    return side === 'dialer'
      ? { channel, outgoing: fromDialer, incoming: fromAcceptor }
      : { channel, outgoing: fromAcceptor, incoming: fromDialer };
  });
}
