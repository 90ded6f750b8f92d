import { fireEvent, render, screen } from '@testing-library/svelte';
import { expect, it } from 'vitest';
import EditSettings from './EditSettings.svelte';

it('shows the unit whatever has been typed', async () => {
  const settings = [{ name: 'retention.ms', value: '3600000', source: 'topic', given_as: null, says: '' }];
  render(EditSettings, { topic: 't', settings, onclose: () => undefined, ondone: () => undefined });
  const field = screen.getByLabelText('retention.ms');
  expect(field.nextElementSibling?.textContent).toBe('1 h');
  for (const [value, hint] of [
    ['7', '7 ms'],
    ['7200000', '2 h'],
    ['2h', 'in ms'],
    ['', 'in ms'],
    ['-1', 'no limit'],
  ]) {
    await fireEvent.input(field, { target: { value } });
    expect(field.nextElementSibling?.textContent).toBe(hint);
  }
});
