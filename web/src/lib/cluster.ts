// Words and addresses for the brokers and replicas of a cluster.
import type { PartitionRow } from './api';

/** Returns "1, 2, 3", or "none". */
export const brokerList = (ids: readonly number[]): string => (ids.length === 0 ? 'none' : ids.join(', '));

/** As in Kafka, the replicas that a reassignment is adding do not count. */
export const isUnderReplicated = (row: Pick<PartitionRow, 'leader' | 'replicas' | 'isr' | 'adding'>): boolean =>
  row.leader !== null && row.isr.length < row.replicas.length - row.adding.length;

/**
 * The address of `path` in another broker's inspector, with that broker's token. All of them run in one process, so they are on
 * the page's own host, whatever address they are bound to.
 */
export function inspectorHref(inspectorUrl: string, path: string, host = location.hostname): string {
  const inspector = new URL(inspectorUrl);
  inspector.hostname = host;
  const target = new URL(path, inspector);
  for (const [name, value] of inspector.searchParams) target.searchParams.set(name, value);
  return target.href;
}

/** A group's lag, marked as a lower bound if only other brokers know some of its partitions. */
export const lagBound = (lag: string, remotePartitions: number): string =>
  remotePartitions > 0 && /\d/.test(lag) ? `≥ ${lag}` : lag;
