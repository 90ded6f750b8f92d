// The playground's state lives in the address: one parameter for each changed setting, and the steps.
import type { PlaygroundQuery } from '../../lib/api';
import type { Query } from '../../lib/router';

export const parameterOf = (setting: string): string => setting.replaceAll('.', '_');

/** The request for an address. Other parameters, such as a token, are left out. */
export const requestOf = (query: Query): PlaygroundQuery =>
  Object.fromEntries(Object.entries(query).filter(([name]) => /^steps$|_(bytes|ms)$/.test(name)));

export const stepsOf = (query: Query): string[] =>
  (query['steps'] ?? '').split('\n').filter((line) => line.trim() !== '');

/** Removes the separators that people type into long numbers. The server judges what remains. */
export const digitsOf = (text: string): string => text.replace(/[\s_]|,(?=\d{3}(\D|$))/g, '');

const kUnitMs: Record<string, number> = { ms: 1, s: 1000, m: 60_000, min: 60_000, h: 3_600_000, d: 86_400_000 };

/** Milliseconds for "90", "1.5 s", "250ms", "5 min", "2 h" or "7d"; a bare number counts seconds. Otherwise null. */
export function parseSpan(text: string): number | null {
  const match = /^(\d{1,15}(?:\.\d+)?)(ms|s|min|m|h|d)?$/.exec(digitsOf(text).toLowerCase());
  return match === null ? null : Math.round(Number(match[1]) * (kUnitMs[match[2] ?? 's'] ?? 1));
}

export interface AppendFields {
  count: string;
  batch: string;
  size: string;
  /** Replaces `size` unless it is empty. */
  text: string;
  codec: string;
}

export function appendStep(fields: AppendFields, pauseMs: number): string {
  const value = fields.text === '' ? `size=${digitsOf(fields.size)}` : `text=${fields.text}`;
  return `append count=${digitsOf(fields.count)} batch=${digitsOf(fields.batch)} every=${pauseMs} codec=${fields.codec} ${value}`;
}
