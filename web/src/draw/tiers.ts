// A tiered partition as named offsets and rows of spans, for OffsetRows.
import type { LocalSpan, LocalTierState, RemoteSpan, RemoteTierState, Tiers } from '../lib/api';
import { bytes, offsets, plural } from '../lib/format';
import { grammar } from '../lib/grammar';
import { compareOffsets } from './offsets';
import type { Point, RowSpan } from './rowSpans';

type Look = Exclude<RowSpan['look'], 'group'>;
export interface TierSign {
  look: Look;
  label: string;
  says: string;
}

export const kLocalSigns: Readonly<Record<LocalTierState, TierSign>> = {
  copied: { look: 'closed', label: 'local copy', says: 'It is on this broker’s disk and also in remote storage.' },
  waiting: { look: 'uncopied', label: 'not copied yet', says: grammar.uncopied.says },
  active: { look: 'active', label: 'active', says: grammar.active.says },
};

export const kRemoteSigns: Readonly<Record<RemoteTierState, TierSign>> = {
  uploading: { look: 'uploading', label: 'uploading', says: grammar.uploading.says },
  copied: { look: 'stored', label: 'copied', says: grammar.stored.says },
  abandoned: {
    look: 'aborted',
    label: 'abandoned',
    says: 'It does not fit this replica’s leader epochs or log end, as after an unclean election. It is not read.',
  },
  deleting: { look: 'going', label: 'deleting', says: 'Its objects are being removed from remote storage.' },
};

function spanOf(one: LocalSpan | RemoteSpan, sign: TierSign, says: string): RowSpan {
  return {
    first: one.base,
    end: one.next,
    look: sign.look,
    text: one.segments === 1 ? sign.label : plural(one.segments, 'segment'),
    from: `${plural(one.segments, 'segment')}, ${sign.label}: ${bytes(one.size_bytes)}, ${offsets(one.base, one.next)}.\n${says}`,
  };
}

export function tierRows(tiers: Tiers): { name: string; spans: RowSpan[] }[] {
  const remote = (overlaps: boolean): RowSpan[] =>
    tiers.remote
      .filter((one) => one.overlaps === overlaps)
      .map((one) => spanOf(one, kRemoteSigns[one.state], kRemoteSigns[one.state].says));
  const overlapping = remote(true);
  return [
    { name: 'local', spans: tiers.local.map((one) => spanOf(one, kLocalSigns[one.state], one.says)) },
    { name: 'remote', spans: remote(false) },
    ...(overlapping.length > 0 ? [{ name: 'remote overlaps', spans: overlapping }] : []),
  ];
}

export function tierPoints(tiers: Tiers): Point[] {
  const points: Point[] = [];
  // The log start would stretch the axis over the segments that were left out.
  const isDrawn = tiers.omitted_segments === 0 || compareOffsets(tiers.log_start, tiers.local_start) >= 0;
  if (isDrawn)
    points.push({ name: 'log start', value: tiers.log_start, from: 'the oldest offset that consumers can read' });
  points.push({
    name: 'local start',
    value: tiers.local_start,
    from: 'the first offset on this broker’s disk; older records are read from remote storage',
  });
  if (tiers.highest_remote !== null)
    points.push({ name: 'highest remote', value: tiers.highest_remote, from: 'the last offset that has been copied' });
  points.push({ name: 'log end', value: tiers.log_end, from: 'the offset that the next record will get' });
  return points;
}

/** The signs that the drawing uses, in the order of a segment's life. */
export function tierSigns(tiers: Tiers): TierSign[] {
  const local = (['active', 'waiting', 'copied'] as const).filter((state) =>
    tiers.local.some((one) => one.state === state),
  );
  const remote = (['uploading', 'copied', 'abandoned', 'deleting'] as const).filter((state) =>
    tiers.remote.some((one) => one.state === state),
  );
  return [...local.map((state) => kLocalSigns[state]), ...remote.map((state) => kRemoteSigns[state])];
}
