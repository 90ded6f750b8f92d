// Resetting to a time, emptying a topic, deleting a group, and the lists of settings and ACLs: node e2e/routine.mjs BASE
// BASE is the broker of on_routine_actions() in tests/e2e/page_e2e.py.
import { script, visit } from './browser.mjs';

const { base, run, lookEverywhere, expect, soon, end } = await script('routine');

const kToken = 'routine-token';
const dialog = (page) => page.locator('dialog');
const button = (scope, name) => scope.getByRole('button', { name, exact: true });
const open = (page, path) => page.goto(`${base}${path}?token=${kToken}`);
const ask = async (path) =>
  (await fetch(`${base}/api/v1${path}`, { headers: { Authorization: `Bearer ${kToken}` } })).json();
const committed = async () => (await ask('/groups/billing')).offsets.map((row) => row.committed).join();
const logStarts = async () => (await ask('/topics/orders')).partitions.map((row) => row.log_start).join();

await run('reset to a time', {}, async (page) => {
  await open(page, '/groups/billing');
  await button(page, 'Reset offsets…').click();
  await dialog(page).locator('select').last().selectOption('time');
  await dialog(page).getByRole('textbox').fill('1769868000');
  await dialog(page).getByText('looks like seconds').waitFor();
  expect('a doubtful time cannot be previewed', await button(dialog(page), 'Preview').isDisabled());
  await dialog(page).getByRole('textbox').fill('2026-01-31T15:00:00+01:00');
  await button(dialog(page), 'Preview').click();
  await dialog(page).getByText('rereads 2 offsets').waitFor();
  expect('a preview changes nothing', (await committed()) === '3,0');
  await lookEverywhere(page, 'reset-preview');

  await dialog(page).getByRole('textbox').fill('2026-01-31T16:00:00+01:00');
  await button(dialog(page), 'Preview').click();
  await dialog(page).getByText('rereads 1 offset').waitFor();
  await button(dialog(page), 'Reset').click();
  await dialog(page).getByText('Reset the offsets of billing:').waitFor();
  expect('the previewed offsets are committed', (await committed()) === '2,3');
});

await run('empty a topic', {}, async (page) => {
  await open(page, '/topics/orders');
  await button(page, 'Empty…').click();
  await dialog(page).getByRole('combobox').selectOption({ label: '1' });
  expect('emptying needs the name', await button(dialog(page), 'Delete records').isDisabled());
  await dialog(page).getByRole('textbox').fill('orders');
  await lookEverywhere(page, 'empty-topic');
  await button(dialog(page), 'Delete records').click();
  await dialog(page).getByText('Emptied orders-1').waitFor();
  expect('only that partition is empty', (await logStarts()) === '0,3');
  await button(dialog(page), 'Close').click();

  // A single node cannot lose one leader, so the test changes the response.
  const partitions = [{ partition: 1, log_start: null, error: 'it has no leader' }];
  const json = { says: "Emptied only 1 of the 2 partitions of 'orders'.", failed: 1, partitions };
  await page.route('**/records/deletion', (route) => route.fulfill({ json }));
  await button(page, 'Empty…').click();
  await dialog(page).getByRole('textbox').fill('orders');
  await button(dialog(page), 'Delete records').click();
  await dialog(page).getByText('Partition 1: it has no leader').waitFor();
  await lookEverywhere(page, 'empty-partly');
});

// A reload of the group may cross its deletion.
await run('delete a group', { allowed: [404] }, async (page) => {
  await open(page, '/groups/billing');
  await button(page, 'Delete…').click();
  await dialog(page).getByRole('textbox').fill('billing');
  await lookEverywhere(page, 'delete-group');
  await button(dialog(page), 'Delete group').click();
  await page.waitForURL(/\/groups$/);
  expect('the group is deleted', (await ask('/groups')).total === 0);
});

await run('settings and ACLs', {}, async (page) => {
  await open(page, '/settings');
  const rowOf = (name) => page.getByRole('row').filter({ has: page.getByText(name, { exact: true }) });
  expect('the token is withheld', (await rowOf('cordwood.inspector.token').innerText()).includes('Withheld'));
  expect('defaults are hidden at first', (await rowOf('num.partitions').count()) === 0);
  await lookEverywhere(page, 'settings');
  await page.getByLabel('Show defaults').check();
  await rowOf('num.partitions').waitFor();
  await page.getByLabel('Filter settings').fill('LOG.ROLL.HOURS');
  await soon('the filter finds a default', async () => (await page.locator('tbody tr').count()) === 1);

  await visit(page, `${base}/acls`);
  const acls = page.getByRole('grid', { name: 'ACLs' });
  await acls.getByText('User:<b>eve</b>').waitFor();
  await lookEverywhere(page, 'acls');
  await page.getByLabel('Filter ACLs').fill('deny');
  await soon('the filter leaves one ACL', async () => (await acls.locator('tr[data-key]').count()) === 1);
});

await end();
