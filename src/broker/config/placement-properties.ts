import { boolean, long } from './config-definition.ts';

export const PLACEMENT_PROPERTIES = {
  'auto.replace.after.ms': long({
    default: 900_000,
    min: 1000,
    documentation:
      'When a broker is offline for longer than this, its replicas are reassigned to other brokers where possible. It can rejoin later.',
  }),
  'auto.rebalance.enable': boolean({
    default: true,
    documentation:
      'Reassigns replicas to a broker that has been online for a minute and has less than half its share, or is in a rack that partitions lack. If false, use `flotilla rebalance`.',
  }),
};
