import { render, screen } from '@testing-library/svelte';
import { expect, it } from 'vitest';
import { shortText } from '../../draw/records';
import type { Bytes, LogRecord } from '../../lib/api';
import { keysChoosePartition } from '../../lib/contents';
import RecordRow from './RecordRow.svelte';

function bytesOf(text: string, json: string | null = null): Bytes {
  const all = [...new TextEncoder().encode(text)];
  const hex = all
    .slice(0, 1024)
    .map((byte) => byte.toString(16).padStart(2, '0'))
    .join('');
  return {
    size_bytes: all.length,
    text,
    hex,
    json,
    decoded: null,
    truncated: false,
    withheld: false,
    decoded_truncated: false,
    decoding: null,
    format: null,
    schema_id: null,
    schema_guid: null,
    decoding_problem: null,
  };
}

const recordOf = (key: Bytes, value: Bytes): LogRecord => ({
  offset: '0',
  timestamp_ms: 0,
  kind: 'data',
  aborted: false,
  segment: '0',
  position: 0,
  index_in_batch: 0,
  size_bytes: 9,
  key,
  value,
  headers: [{ key: 'h\u202e', value: null }],
  partition_of_key: 35,
  remote: false,
  in_remote_storage: false,
});
const plain = { topic: 't', partition: 0, form: 'text', life: '/', batch: null, keyed: false } as const;

it.each(['text', 'json'] as const)('shows an integer in hex and names a bidi control, as %s', (form) => {
  const record = recordOf(bytesOf('\0\0\0*'), bytesOf('"a\u202eb"', '"a\u202eb"'));
  const { container } = render(RecordRow, { ...plain, form, record });
  expect(screen.getByLabelText('key in hex').textContent).toContain('00 00 00 2a');
  expect(container.textContent).toContain('"a⟨U+202E⟩b"');
  expect(container.textContent).not.toContain('\u202e');
  expect(shortText(record, 80)).toBe('0x0000002a = "a⟨U+202E⟩b"');
});

it('keeps tabs and line ends as text, and offers the text where the hex is cut short', () => {
  const record = recordOf(bytesOf('a\tb\r\n'), bytesOf(`\x1b[31m${'x'.repeat(2000)}`));
  const { container } = render(RecordRow, { ...plain, record });
  expect(screen.getByLabelText('key as text').textContent).toBe('a\tb\r\n');
  expect(container.textContent).toContain('truncated; the full size is 2,005 bytes');
  expect(screen.getByLabelText('value as text').textContent).toContain('⟨U+001B⟩[31m');
});

it.each([
  [false, 50, true],
  [true, 50, false],
  [false, 1, false],
])('internal: %s, partitions: %s; names the partition of the key: %s', (internal, partitions, named) => {
  const record = recordOf(bytesOf('k'), bytesOf('v'));
  const { container } = render(RecordRow, { ...plain, record, keyed: keysChoosePartition(internal, partitions) });
  expect(container.textContent?.includes('Java client’s default: partition 35')).toBe(named);
});

it('shows the excerpt of a search', () => {
  const excerpt = { part: 'value', position: 9000, bytes: bytesOf('a needle'), decoded: false };
  render(RecordRow, { ...plain, record: recordOf(bytesOf('k'), bytesOf('v')), excerpt });
  expect(screen.getByLabelText('match as text').textContent).toBe('a needle');
});

it('shows a decoded value with its schema and every digit', () => {
  const decoded = { decoded: '{"id":9007199254740993}', decoding: 'decoded', format: 'avro', schema_id: 9 } as const;
  const record = recordOf(bytesOf('k'), { ...bytesOf('\0\0\0\0\x09\x02'), ...decoded });
  const { container } = render(RecordRow, { ...plain, record });
  expect(screen.getByLabelText('value as text').textContent).toBe(decoded.decoded);
  expect(container.textContent).toContain('Avro, schema 9');
});

it('shows the bytes and the reason if decoding failed', () => {
  const failed = { decoding: 'failed', schema_id: 9, decoding_problem: 'schema 9 is unknown' } as const;
  const record = recordOf(bytesOf('k'), { ...bytesOf('\0\0\0\0\x09\x02'), ...failed });
  const { container } = render(RecordRow, { ...plain, record });
  expect(screen.getByLabelText('value in hex').textContent).toContain('00 00 00 00 09 02');
  expect(container.textContent).toContain('Not decoded: schema 9 is unknown.');
});

it('does not link a record of another broker to local files', () => {
  render(RecordRow, { ...plain, batch: '/b', record: { ...recordOf(bytesOf('k'), bytesOf('v')), remote: true } });
  expect(screen.queryAllByRole('link')).toEqual([]);
});

it('marks a record from remote storage, and links to its life but not to a local batch', () => {
  const record = { ...recordOf(bytesOf('k'), bytesOf('v')), in_remote_storage: true };
  const { container } = render(RecordRow, { ...plain, batch: '/b', record });
  expect(container.textContent).toContain('remote storage');
  expect(screen.queryByLabelText('Batch of record 0')).toBeNull();
  expect(screen.getByLabelText('Life of record 0')).toBeTruthy();
});
