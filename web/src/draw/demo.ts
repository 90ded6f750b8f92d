// Demos as drawings: where the records of small logs lie, and what a step has changed.

import type { DemoBatch, DemoGroup, DemoLog, DemoRecord, DemoSegment, DemoStep } from '../lib/api';
import { cellsOf, readableWidth, type Cell } from './demoCells';
import { compareOffsets, toBig } from './offsets';

export type DrawnCell = Cell & { x: number; width: number };
export interface DrawnBatch {
  batch: DemoBatch;
  x: number;
  width: number;
  cells: DrawnCell[];
}
export interface DrawnSegment {
  segment: DemoSegment;
  /** It was there one step before. */
  gone: boolean;
  x: number;
  width: number;
  batches: DrawnBatch[];
  /** Behind the last batch, bytes that are no batch. */
  torn: { x: number; width: number; bytes: number } | null;
}
export interface DrawnLog {
  segments: DrawnSegment[];
  width: number;
}

export const between = 10; // pixels between two segments
const kLeastSegment = 46;
const kWrapBelow = 700; // pixels
const kMaxFillScale = 1.3; // pixels per byte

const tornOf = (segment: DemoSegment): number => segment.torn_bytes;

/**
 * Pixels per byte. The scale is large enough to label every record, and logs wrap into rows as needed (see rows.ts).
 * No cell may be wider than a row, though, so tiny records beside a huge one stay without labels.
 */
export function scaleFor(logs: readonly DrawnSource[], pixels: number): number {
  const segments = logs.flatMap((log) => log.segments.map((one) => one.segment));
  let scale =
    pixels < kWrapBelow
      ? Math.min(kMaxFillScale, ...segments.map((segment) => pixels / segment.size_bytes))
      : singleRowScale(logs, pixels);
  let largestCell = 1;
  for (const batch of segments.flatMap((segment) => segment.batches))
    for (const cell of cellsOf(batch)) {
      largestCell = Math.max(largestCell, cell.bytes);
      if (cell.kind !== 'header') scale = Math.max(scale, readableWidth(cell, batch) / cell.bytes);
    }
  return Math.min(scale, pixels / largestCell);
}

/** The scale at which the longest log fills one row. */
function singleRowScale(logs: readonly DrawnSource[], pixels: number): number {
  let scale = 0;
  for (const log of logs) {
    const list = log.segments;
    const total = list.reduce((sum, one) => sum + one.segment.size_bytes, 0);
    if (total > 0) {
      // Segments that would be narrower than the least take that much, and the others share the rest.
      let fits = pixels / total;
      for (let round = 0; round < 4; round += 1) {
        const small = list.filter((one) => one.segment.size_bytes * fits < kLeastSegment);
        const rest = total - small.reduce((sum, one) => sum + one.segment.size_bytes, 0);
        if (rest <= 0) break;
        const gaps = between * Math.max(0, list.length - 1) + small.length * kLeastSegment;
        fits = Math.max(0, pixels - gaps) / rest;
      }
      scale = scale === 0 ? fits : Math.min(scale, fits);
    }
  }
  // A small log need not fill the page.
  return Math.min(scale, kMaxFillScale);
}

export interface DrawnSource {
  segments: { segment: DemoSegment; gone: boolean }[];
}

/** The segments of a log with those that the step before still had, in order of their offsets. */
export function sourceOf(now: DemoLog, before: DemoLog | null): DrawnSource {
  const list = now.segments.map((segment) => ({ segment, gone: false }));
  for (const old of before?.segments ?? []) {
    if (old.state !== 'deleted' && !now.segments.some((one) => one.base === old.base))
      list.push({ segment: old, gone: true });
  }
  list.sort((a, b) => compareOffsets(a.segment.base, b.segment.base));
  return { segments: list };
}

export function layoutLog(source: DrawnSource, scale: number): DrawnLog {
  let x = 0;
  const segments = source.segments.map(({ segment, gone }): DrawnSegment => {
    const first = x;
    const batches = segment.batches.map((batch): DrawnBatch => {
      const cells = cellsOf(batch).map((cell) => ({
        ...cell,
        x: first + cell.position * scale,
        width: cell.bytes * scale,
      }));
      return { batch, x: first + batch.position * scale, width: batch.size_bytes * scale, cells };
    });
    const torn = tornOf(segment);
    const width = Math.max(segment.size_bytes * scale, kLeastSegment);
    x += width + between;
    return {
      segment,
      gone,
      x: first,
      width,
      batches,
      torn: torn > 0 ? { x: first + (segment.size_bytes - torn) * scale, width: torn * scale, bytes: torn } : null,
    };
  });
  return { segments, width: Math.max(0, x - between) };
}

/** The left edge of the first record at or after an offset, or of its batch if it is the first record there. */
export function placeOf(log: DrawnLog, offset: string): number {
  const wanted = toBig(offset);
  let end = 0;
  for (const segment of log.segments) {
    if (wanted <= toBig(segment.segment.base)) return segment.x;
    for (const { batch, x, cells } of segment.batches) {
      const at = batch.records.findIndex((record) => toBig(record.offset) >= wanted);
      // The first cell is the header, and compressed records share the second.
      if (at >= 0) return at === 0 ? x : ((cells[at + 1] ?? cells[1])?.x ?? x);
    }
    const last = segment.batches.at(-1);
    end = last === undefined ? segment.x : last.x + last.width;
    if (wanted <= toBig(segment.segment.next) && segment === log.segments.at(-1)) return end;
    if (wanted < toBig(segment.segment.next)) return end;
  }
  return end;
}

export interface Change {
  /** `topic-partition/base` of a batch. */
  newBatches: Set<string>;
  changedBatches: Set<string>;
  newSegments: Set<string>;
  /** One line for each change, for those who do not see them. */
  lines: string[];
}

/** Unique within a step: "orders-0", or "orders-0 on broker 2" for a replica. */
export const logName = (log: DemoLog): string =>
  `${log.topic}-${log.partition}${log.replica === null ? '' : ` on broker ${log.replica.broker}`}`;
export const batchKey = (log: DemoLog, segment: DemoSegment, batch: DemoBatch): string =>
  `${logName(log)}/${segment.base}/${batch.base}`;
export const segmentKey = (log: DemoLog, segment: DemoSegment): string => `${logName(log)}/${segment.base}`;
export const sameLog = (list: readonly DemoLog[], log: DemoLog): DemoLog | null =>
  list.find((one) => logName(one) === logName(log)) ?? null;

const plural = (n: number, one: string, many = `${one}s`): string => `${n} ${n === 1 ? one : many}`;

export function changesOf(before: DemoStep | null, now: DemoStep): Change {
  const change: Change = { newBatches: new Set(), changedBatches: new Set(), newSegments: new Set(), lines: [] };
  if (before === null) return change;
  const several = now.logs.length > 1;
  for (const log of now.logs) {
    const name = several ? `${log.replica === null ? logName(log) : `broker ${log.replica.broker}`}: ` : '';
    const old = sameLog(before.logs, log);
    if (old === null) {
      change.lines.push(`partition ${log.topic}-${log.partition} is new`);
      continue;
    }
    const oldRecords = recordsOf(old);
    const newRecords = recordsOf(log);
    let added = 0;
    let gone = 0;
    for (const offset of newRecords.keys()) if (!oldRecords.has(offset)) added += 1;
    for (const offset of oldRecords.keys()) if (!newRecords.has(offset)) gone += 1;
    if (added > 0) change.lines.push(`${name}${plural(added, 'record')} added`);
    for (const segment of log.segments) {
      const oldSegment = old.segments.find((one) => one.base === segment.base);
      if (oldSegment === undefined) {
        change.newSegments.add(segmentKey(log, segment));
        change.lines.push(`${name}segment ${segment.base} is new`);
      } else if (oldSegment.state !== segment.state)
        change.lines.push(`${name}segment ${segment.base} is ${words[segment.state]}`);
      for (const batch of segment.batches) {
        const oldBatch = oldSegment?.batches.find((one) => one.base === batch.base) ?? null;
        // A batch that moved to another segment was not written anew by a producer.
        const elsewhere = batch.records.length > 0 && batch.records.every((one) => oldRecords.has(one.offset));
        if (oldBatch === null)
          (elsewhere ? change.changedBatches : change.newBatches).add(batchKey(log, segment, batch));
        else if (oldBatch.size_bytes !== batch.size_bytes || oldBatch.records.length !== batch.records.length)
          change.changedBatches.add(batchKey(log, segment, batch));
      }
      const entries = segment.offset_index.length - (oldSegment?.offset_index.length ?? 0);
      if (entries > 0)
        change.lines.push(
          `${name}${plural(entries, 'entry', 'entries')} added to the offset index of segment ${segment.base}`,
        );
    }
    for (const segment of old.segments)
      if (!log.segments.some((one) => one.base === segment.base))
        change.lines.push(`${name}segment ${segment.base} was removed`);
    if (gone > 0)
      change.lines.push(`${name}${plural(gone, 'record')} removed${log.tiers === null ? '' : ' from the disk'}`);
    for (const [what, a, b] of [
      ['log start', old.log_start, log.log_start],
      ['local start', old.tiers?.local_start ?? null, log.tiers?.local_start ?? null],
      ['highest remote offset', old.tiers?.highest_remote ?? null, log.tiers?.highest_remote ?? null],
      ['high watermark', old.high_watermark, log.high_watermark],
      ['last stable offset', old.last_stable, log.last_stable],
      ['log end', old.log_end, log.log_end],
      ['recovery point', old.recovery_point, log.recovery_point],
    ] as const)
      if (a !== b && a !== null && b !== null) change.lines.push(`${name}${what} ${a} → ${b}`);
  }
  for (const log of before.logs)
    if (sameLog(now.logs, log) === null) change.lines.push(`partition ${log.topic}-${log.partition} was removed`);
  for (const group of now.groups) {
    const old = before.groups.find((one) => sameGroup(one, group));
    if (old === undefined) change.lines.push(`group ${group.name} is new`);
    else if (old.committed !== group.committed)
      change.lines.push(`group ${group.name} committed ${old.committed} → ${group.committed}`);
  }
  return change;
}

const words: Record<DemoSegment['state'], string> = {
  active: 'active',
  closed: 'closed',
  going: 'due for deletion',
  deleted: 'deleted',
};
const sameGroup = (a: DemoGroup, b: DemoGroup): boolean =>
  a.name === b.name && a.topic === b.topic && a.partition === b.partition;

function recordsOf(log: DemoLog): Map<string, DemoRecord> {
  const found = new Map<string, DemoRecord>();
  for (const segment of log.segments) {
    if (segment.state === 'deleted') continue;
    for (const batch of segment.batches) for (const one of batch.records) found.set(one.offset, one);
  }
  return found;
}

/** How long a step is shown while a demo plays: time to look, and to read. */
export const readingMs = (step: DemoStep, speed: number): number =>
  Math.min(20_000, 2200 + (step.does.length + step.says.length) * 38) / Math.max(0.1, speed);
