import { fireEvent, render, screen } from '@testing-library/svelte';
import { expect, it } from 'vitest';
import Produce from './Produce.svelte';

async function open(): Promise<HTMLButtonElement> {
  render(Produce, { topic: 't', partitions: 1, onclose: () => undefined, ondone: () => undefined });
  await fireEvent.click(screen.getByText('Add a header'));
  return screen.getByText<HTMLButtonElement>('Produce');
}
const type = (label: string, value: string) => fireEvent.input(screen.getByLabelText(label), { target: { value } });

it('cuts no field, and states the limit in bytes', async () => {
  const button = await open();
  expect(document.querySelector('[maxlength]')).toBeNull();
  await type('Value', 'x'.repeat(600_000));
  expect(button.disabled).toBe(false);
  await type('Value', 'é'.repeat(1_100_000));
  expect(button.disabled).toBe(true);
  expect(screen.getByText(/the limit is 2,097,152 bytes/)).toBeTruthy();
});

it('drops neither a header without a key nor a pasted line break', async () => {
  const button = await open();
  await type('Header value', 'abc');
  expect(button.disabled).toBe(true);
  const paste = (text: string) =>
    fireEvent.paste(screen.getByLabelText('Key'), { clipboardData: { getData: () => text } });
  expect(await paste('a\nb')).toBe(false);
  expect(screen.getByText(/Nothing was pasted/)).toBeTruthy();
  expect(await paste('a')).toBe(true);
});
