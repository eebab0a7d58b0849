import { assignMixed } from './assign-mixed.ts';
import { type AssignmentTask, hasOneSubscription, NOBODY } from './assignor.ts';

/** Kafka's `uniform`: the members get equal numbers of partitions, and as few partitions as possible move. */
export function assignUniform(task: AssignmentTask): void {
  const { members, owners } = task;
  if (!hasOneSubscription(members)) return assignMixed(task);
  // A partition is one number here, so that large groups allocate little.
  const stride = owners.length;
  const held = members.map((): number[] => []);
  const free: number[] = [];
  let total = 0;
  owners.forEach((partitions, topic) => {
    total += partitions.length;
    for (let partition = 0; partition < partitions.length; partition++) {
      const owner = partitions[partition]!;
      (owner === NOBODY ? free : held[owner]!).push(partition * stride + topic);
    }
  });
  const share = Math.floor(total / members.length);
  let largerShares = total % members.length;
  // A larger share goes to the members that have one already, and then to the last ones.
  const missing = held.map((own, member) => {
    const isLarger = largerShares > 0 && (own.length > share || members.length - member <= largerShares);
    if (isLarger) largerShares -= 1;
    const quota = share + Number(isLarger);
    for (let at = quota; at < own.length; at++) free.push(own[at]!);
    return quota - own.length;
  });
  let next = 0;
  missing.forEach((count, member) => {
    for (let given = 0; given < count; given++) {
      const place = free[next++]!;
      owners[place % stride]![Math.floor(place / stride)] = member;
    }
  });
}
