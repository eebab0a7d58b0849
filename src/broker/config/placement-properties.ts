/** Where partitions are kept. */
import { boolean, long } from './config-definition.ts';

export const PLACEMENT_PROPERTIES = {
  'auto.replace.after.ms': long({
    default: 900_000,
    min: 1000,
    documentation:
      'A broker that is away for longer is taken for lost: others get its replicas, as far as there are others. It fits in again when it comes back.',
  }),
  'auto.rebalance.enable': boolean({
    default: true,
    documentation:
      'A broker that has been there for a minute and holds less than half of its share, or is on a rack that partitions lack, gets replicas from the others. If false, `flotilla rebalance` does that.',
  }),
};
