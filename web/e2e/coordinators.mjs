// Transactions and a consumer group, as tests/e2e/coordinator_scene.py sets them up: node e2e/coordinators.mjs BASE
import { kPhone, script, settle, visit } from './browser.mjs';

const { base, run, opens, look, expect, soon, end } = await script('coordinators');

const kOpenId = '../<img src=x onerror=broken=1> 50% + ü?&#';
const table = (page, name) => page.getByRole('grid', { name });

await run('from a transaction to its partition and back', {}, async (page) => {
  await opens(page, '/transactions', 'tr[data-key]');
  const first = table(page, 'Open transactions').locator('tbody tr[data-key]').first();
  await soon('the hanging transaction comes first', async () =>
    /stuck-0.*producer 9000.*hanging/s.test(await first.innerText()),
  );
  const command = await page.locator('code').innerText();
  expect('the abort command is shown', command.endsWith('--topic stuck --partition 0 --start-offset 0'), command);
  await look(page, 'the list');

  await table(page, 'Transactional ids').getByRole('link', { name: kOpenId }).click();
  await page.getByRole('heading', { name: 'Records without a marker' }).waitFor();
  expect('the id is text', (await page.locator('h1').innerText()) === kOpenId && !(await page.locator('img').count()));
  await settle(page);
  await look(page, 'a transaction');

  await table(page, 'Open transactions').getByRole('link', { name: 'payments-0' }).click();
  await page.locator('#open-transactions').waitFor();
  await table(page, 'Open transactions').getByText('holds it back').waitFor();
  await table(page, 'Open transactions').getByRole('link', { name: kOpenId }).click();
  await page.getByRole('heading', { name: kOpenId }).waitFor();
});

await run('a consumer group', { size: kPhone, theme: 'dark' }, async (page) => {
  await opens(page, '/groups/modern', '#members');
  const members = await page.getByRole('region', { name: 'Members' }).innerText();
  expect('both assignments are shown', /current\s+orders 0, 1\s+target\s+orders 0, 1/.test(members), members);
  await table(page, 'Pending offsets of modern').getByRole('link', { name: kOpenId }).waitFor();
  await look(page, 'a consumer group on a phone');
  await visit(page, `${base}/transactions`);
  await table(page, 'Transactional ids').waitFor();
  await settle(page);
  await look(page, 'the list on a phone');
});

// Clients choose their member ids, and the API replaces every invalid byte with U+FFFD.
await run('members whose ids look the same', {}, async (page) => {
  await page.route(/\/api\/v1\/groups\/modern(\?|$)/, async (route) => {
    const group = await (await route.fetch()).json();
    const member = { ...group.members[0], id: '\ufffd' };
    await route.fulfill({ json: { ...group, members: [member, member] } });
  });
  await opens(page, '/groups/modern', '#members');
  const shown = await page.getByRole('region', { name: 'Members' }).getByRole('listitem').count();
  expect('both members are shown', shown === 2, shown);
});

await end();
