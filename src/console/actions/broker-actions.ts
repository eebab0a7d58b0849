import * as v from 'valibot';
import { askController } from '../../client/ask-controller.ts';
import { placementApi } from '../../kafka-protocol/messages/placement.ts';
import { change, INDEX } from './action.ts';

export const BROKER_ACTIONS = {
  place: change(
    v.object({ broker: INDEX, command: v.picklist(['drain', 'undrain']) }),
    async ({ broker, command }, { client }) => {
      await askController(client, placementApi, { command, options: { broker } });
      return `Broker ${broker} ${command === 'drain' ? 'hands its partitions to the others' : 'gets partitions again'}`;
    },
  ),
};
