/** Limits that careless programs reach within seconds, and that the other workloads stay below. */
export const CARELESS_LIMITS = { connections: 200, producerStates: 1_000, groupBytes: 400_000 };

export const CARELESS_PROPERTIES = {
  'max.connections': `${CARELESS_LIMITS.connections}`,
  'max.producer.states': `${CARELESS_LIMITS.producerStates}`,
  'max.group.state.bytes': `${CARELESS_LIMITS.groupBytes}`,
};
