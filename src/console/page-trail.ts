/** The cursors of the pages that have led to a page of jobs. A cursor only leads forwards, so the URL keeps them all. */
import { type Place, parsePlace, placeName } from '../client/operations/jobs/job.ts';

const nameOf = ({ topic, partition }: Place): string => `${topic}-${partition}`;

/** Such as `emails-0@50 100 emails-1@7`. A partition is named once, which keeps the URL short. */
export function trailText(trail: readonly Place[]): string {
  return trail
    .map((place, at) => (at > 0 && nameOf(place) === nameOf(trail[at - 1]!) ? place.offset : placeName(place)))
    .join(' ');
}

/** A text that is no trail leads to the first page. */
export function parseTrail(text: string): Place[] {
  const trail: Place[] = [];
  for (const word of text.split(' ')) {
    const last = trail.at(-1);
    const place = parsePlace(word) ?? (last && parsePlace(`${nameOf(last)}@${word}`));
    if (place === undefined) return [];
    trail.push(place);
  }
  return trail;
}
