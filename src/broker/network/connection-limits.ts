import type { Limit } from '../limits/limit.ts';

const LEAK = 'A program may create clients without disconnecting them';
const MAKES_ROOM =
  "The heaviest user's longest idle connections are closed. If none is idle, its new ones are rejected";

export const CONNECTIONS: Limit = {
  name: 'connections',
  code: 'connection-limit',
  unit: 'connections',
  per: 'broker or listener',
  setBy: 'max.connections',
  cause: LEAK,
  consequence: MAKES_ROOM,
  remedy: 'Let that program reuse or disconnect its clients. If it needs them all, raise max.connections',
};

export const ADDRESS_CONNECTIONS: Limit = {
  name: 'address-connections',
  code: 'connection-limit',
  unit: 'connections',
  per: 'address',
  setBy: 'max.connections.per.ip',
  cause: `${LEAK}, or many clients share the address of a proxy`,
  consequence: MAKES_ROOM,
  remedy: 'Let that program reuse its clients, or give the address more in max.connections.per.ip.overrides',
};

export const IDLE_CONNECTIONS: Limit = {
  name: 'idle-connections',
  code: 'connection-limit',
  unit: 'kafkajs connections idle beyond connections.max.idle.ms',
  per: 'broker',
  setBy: 'max.connections / 2',
  severity: 'notice',
  cause: LEAK,
  consequence: "The heaviest user's longest idle connections are closed. kafkajs reconnects when it needs them",
  remedy: 'Let that program reuse or disconnect its clients',
};

export const UNAUTHENTICATED_CONNECTIONS: Limit = {
  name: 'unauthenticated-connections',
  code: 'connection-limit',
  unit: 'connections in a handshake or authentication',
  per: 'broker',
  setBy: 'connections.unauthenticated.max',
  severity: 'notice',
  cause: 'Many clients connect at once, or some never authenticate',
  consequence: 'New connections of the heaviest address wait, and its oldest ones make room for other addresses',
  remedy: 'If this lasts, check the TLS and SASL settings of the clients at that address',
};
