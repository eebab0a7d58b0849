import * as v from 'valibot';
import { PLACEMENT } from '../../admin-api/placement.ts';
import { runCommand } from '../../client/admin/run-command.ts';
import { change, INDEX } from './action.ts';

export const BROKER_ACTIONS = {
  place: change(
    v.object({ broker: INDEX, command: v.picklist(['drain', 'undrain']) }),
    async ({ broker, command }, { client }) => {
      await runCommand(client, PLACEMENT[command], { broker });
      return `Broker ${broker} ${command === 'drain' ? 'is handing over its partitions' : 'gets partitions again'}`;
    },
  ),
};
