// From an empty broker to a deleted topic, and the storage page: node e2e/admin.mjs BASE
// BASE is a broker with actions enabled and no topics.
import { script, settle, visit } from './browser.mjs';

const { base, ask, post, run, lookEverywhere, expect, soon, end } = await script('admin');

const dialog = (page) => page.locator('dialog');
const button = (scope, name) => scope.getByRole('button', { name, exact: true });
const settingOf = async (name) => (await ask('/api/v1/topics/orders')).settings.find((one) => one.name === name);

await run('an empty broker gets a topic', { allowed: [400] }, async (page) => {
  await page.goto(`${base}/topics`);
  const first = page.getByRole('region', { name: 'Send your first record' });
  const address = (await ask('/api/v1/about')).listeners[0].replace('PLAINTEXT://', '');
  await soon('the command has the real address', async () =>
    (await first.innerText()).includes(`--bootstrap-server ${address} `),
  );
  await lookEverywhere(page, 'empty');

  await button(page, 'Create a topic…').click();
  await dialog(page).getByLabel('Name', { exact: true }).fill('<b>no</b>');
  await button(dialog(page), 'Create').click();
  await dialog(page).getByText("'<b>no</b>' contains").waitFor();
  await dialog(page).getByLabel('Name', { exact: true }).fill('orders');
  await dialog(page).getByLabel('Partitions').fill('2');
  await dialog(page).getByLabel('Settings').fill('retention.ms=-1\nsegment.ms=3600000');
  await lookEverywhere(page, 'create');
  await button(dialog(page), 'Create').click();
  await page.waitForURL(/\/topics\/orders$/);
  await first.getByText('--topic orders').waitFor();
  await soon('the topic has its partitions', async () => (await ask('/api/v1/topics/orders')).partitions.length === 2);
  await soon('and its settings', async () => (await settingOf('segment.ms')).value === '3600000');
});

for (const value of ['a', 'b', 'c']) await post('/topics/orders/records', { partition: 1, value, headers: [] });

await run('settings', { allowed: [400] }, async (page) => {
  await page.goto(`${base}/topics/orders`);
  await button(page, 'Edit settings…').click();
  await dialog(page).getByLabel('retention.bytes').fill('lots');
  await button(dialog(page), 'Preview').click();
  await dialog(page).getByText('Invalid value lots').waitFor();
  await dialog(page).getByLabel('retention.bytes').fill('0');
  await button(dialog(page), 'Preview').click();
  await dialog(page).getByText('would delete 1 segment with 3 offsets').waitFor();
  await soon('deleting records needs a confirmation', async () =>
    button(dialog(page), 'Apply and delete').isDisabled(),
  );
  await dialog(page).getByLabel('I understand').check();
  await soon('which enables it', async () => button(dialog(page), 'Apply and delete').isEnabled());
  expect('a preview changes nothing', (await settingOf('retention.bytes')).value === '-1');
  await lookEverywhere(page, 'preview');

  await dialog(page).getByLabel('retention.bytes').fill('');
  await dialog(page).getByLabel('retention.ms', { exact: true }).fill('');
  await soon('a reset needs a new preview', async () => button(dialog(page), 'Preview').isVisible());
  await button(dialog(page), 'Preview').click();
  await dialog(page).getByText('an age limit of 7 d').waitFor();
  await dialog(page).getByText('would delete nothing').waitFor();
  await button(dialog(page), 'Apply').click();
  await dialog(page).getByText('Changed 1 setting').waitFor();
  await soon('the setting is reset', async () => (await settingOf('retention.ms')).source !== 'topic');
});

await run('storage', {}, async (page) => {
  // The view must be right whichever response comes first.
  await page.route('**/api/v1/about', (route) => setTimeout(() => route.fallback().catch(() => undefined), 300));
  await page.goto(`${base}/storage`);
  const storage = await ask('/api/v1/storage');
  const directory = page.getByRole('region', { name: storage.directories[0].path });
  expect('the directory has its numbers', /\d %\s+free space\s+\d.*time until full/s.test(await directory.innerText()));
  await page.getByRole('grid', { name: 'Largest topics' }).getByRole('link', { name: 'orders' }).waitFor();

  // A test cannot fill the disk, so it changes the response.
  const full = { bytes_used_ratio: 0.87, bytes_warning: true, inodes_used_ratio: 0.91, inodes_warning: true };
  const growing = { growth_bytes_per_second: 2 ** 20, full_in_ms: 9_000_000 };
  const failed = { path: '/<b>', offline: 'I/O error', bytes_used_ratio: null, bytes_warning: false };
  const directories = [{ ...full, ...growing }, failed].map((changes) => ({ ...storage.directories[0], ...changes }));
  await page.route('**/api/v1/storage', (route) => route.fulfill({ json: { ...storage, directories } }));
  await visit(page, `${base}/about`);
  await page.getByRole('link', { name: 'Storage' }).click();
  for (const text of ['The disk is 87 % full', '91 % of the inodes', '+1.00 MiB/s', '2 h 30 min', 'offline: I/O error'])
    await page.getByText(text).waitFor();
  await lookEverywhere(page, 'storage');
});

await run('rates and deletion', {}, async (page) => {
  const hasTraffic = async () => (await ask('/api/v1/rates?topic=orders')).records_per_second.some((rate) => rate > 0);
  await soon('the broker has sampled the writes', hasTraffic);
  await page.goto(`${base}/topics/orders`);
  await page.getByText(/^peak \d\.\d\/s$/).waitFor();
  await visit(page, `${base}/topics`);
  await settle(page);
  await soon('internal topics come last', async () =>
    (await page.locator('tr[data-key]').first().innerText()).startsWith('orders'),
  );
  await soon('the first steps are gone', async () => (await page.getByText('Send your first record').count()) === 0);
  await visit(page, `${base}/topics/__cluster_metadata`);
  await page.locator('.facts').waitFor();
  expect('an internal topic has no actions', (await page.getByRole('group', { name: 'Actions' }).count()) === 0);

  await visit(page, `${base}/topics/orders`);
  await button(page, 'Delete…').click();
  await dialog(page).getByRole('textbox').fill('order');
  await soon('deleting needs the exact name', async () => button(dialog(page), 'Delete topic').isDisabled());
  await dialog(page).getByRole('textbox').fill('orders');
  await lookEverywhere(page, 'delete');
  // A reload of the topic that crosses the deletion would log its 404 as an error.
  const topic = await ask('/api/v1/topics/orders');
  await page.route('**/api/v1/topics/orders', (route) => route.fulfill({ json: topic }));
  await page.route('**/api/v1/groups?*', (route) => route.fulfill({ json: { total: 0, rows: [], next: null } }));
  await button(dialog(page), 'Delete topic').click();
  await page.getByText('No topics have been created yet').waitFor();
  await soon('the topic is deleted', async () => (await ask('/api/v1/topics/orders')) === null);
});

await end();
