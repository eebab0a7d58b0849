import { NO_TRAITS, type ShareTraits } from '../../broker/partition/shares/share-traits.ts';
import { sleep } from '../../std/sleep.ts';
import type { ShareHost } from './share-host.ts';
import { changeShare } from './start-share.ts';

const RETRY_MS = 200;

/** Stores the traits that one leader discovers. */
export class TraitProposer {
  readonly #onStored: () => void;
  readonly #proposed = new Set<keyof ShareTraits>();

  constructor(onStored: () => void) {
    this.#onStored = onStored;
  }

  add(host: ShareHost, trait: keyof ShareTraits): void {
    if (host.state.traits[trait] || this.#proposed.has(trait)) return;
    this.#proposed.add(trait);
    this.#store(host, trait).catch(host.fail);
  }

  async #store({ log, groupId, state, timers, isCurrent }: ShareHost, trait: keyof ShareTraits): Promise<void> {
    while (isCurrent()) {
      await changeShare(log, { kind: 'addTraits', groupId, traits: { ...NO_TRAITS, [trait]: true } });
      if (state.traits[trait]) return this.#onStored();
      await sleep(timers, RETRY_MS);
    }
  }
}
