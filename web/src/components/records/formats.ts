// How keys and values are read and shown. The choices are kept in the address.
import type { Bytes } from '../../lib/api';
import type { Query } from '../../lib/router';

export type Form = 'text' | 'json' | 'hex';
export interface Formats {
  key_format?: string;
  value_format?: string;
}

/** The API's names, with their titles. */
export const kFormats: Readonly<Record<string, string>> = {
  auto: 'automatic',
  json: 'JSON',
  avro: 'Avro',
  protobuf: 'Protobuf',
  string: 'string',
  short: 'short',
  int: 'int',
  long: 'long',
  float: 'float',
  double: 'double',
  uuid: 'UUID',
  hex: 'hex',
};

export const formOf = (query: Query): Form => (query['as'] === 'json' || query['as'] === 'hex' ? query['as'] : 'text');

export function formatsOf({ keys, values }: Query): Formats {
  return { ...(keys ? { key_format: keys } : {}), ...(values ? { value_format: values } : {}) };
}

/** Such as "Avro, schema 9". It is empty for plain JSON, text and numbers. */
export function encodingOf(bytes: Bytes): string {
  const schema = bytes.schema_id ?? bytes.schema_guid;
  const isNamed = bytes.format === 'avro' || bytes.format === 'protobuf' || schema !== null;
  const format = isNamed && bytes.format !== null ? (kFormats[bytes.format] ?? bytes.format) : null;
  return [
    bytes.decoding === 'by_field_number' ? 'Protobuf by field number' : format,
    schema === null ? null : `schema ${schema}`,
  ]
    .filter((part) => part !== null)
    .join(', ');
}
