import { expect, test } from 'vitest';
import { commandConfigOption, securityLabel } from './listeners';

const plaintext = { name: 'SSL', protocol: 'PLAINTEXT', mechanisms: [] };
const sasl = { name: 'CLIENT', protocol: 'SASL_SSL', mechanisms: ['PLAIN', 'SCRAM-SHA-512'] };

test('only a secured listener needs client properties, whatever its name', () => {
  expect(commandConfigOption(undefined)).toBe('');
  expect(commandConfigOption(plaintext)).toBe('');
  expect(commandConfigOption(sasl)).toBe(' --command-config client.properties');
});

test('the label names the protocol and the mechanisms', () => {
  expect(securityLabel(plaintext)).toBe('PLAINTEXT');
  expect(securityLabel(sasl)).toBe('SASL_SSL with PLAIN or SCRAM-SHA-512');
});
