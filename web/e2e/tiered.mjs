// A tiered partition: node e2e/tiered.mjs BASE
// BASE is a broker with the topic of tiered_scene.py. The object of its second remote segment is missing.
import { script, settle, visit } from './browser.mjs';

const { base, ask, run, look, lookEverywhere, expect, soon, end } = await script('tiered');

const tiers = await ask('/api/v1/topics/events/partitions/0/tiers');
const partition = `${base}/topics/events/0`;

await run('the tiers', {}, async (page) => {
  await page.goto(`${base}/topics`);
  await page.getByRole('columnheader', { name: 'Remote size' }).waitFor();
  await visit(page, `${base}/topics/events`);
  await page.getByText(/on disk and .* in remote storage/).waitFor();
  await lookEverywhere(page, 'tiered-topic');

  await visit(page, partition);
  const drawing = page.getByRole('group', { name: 'Local and remote segments, by offset' });
  const remote = drawing.getByRole('img', { name: /^remote: / });
  await soon('every remote segment is drawn', async () => (await remote.count()) === tiers.remote.length);
  await page.getByText(/is not copied yet, because it has reached neither remote.copy.lag/).waitFor();
  await page.getByText(tiers.store).waitFor();
  await lookEverywhere(page, 'tiered-overview');
  await page.getByLabel(/only the newest 20/).check();
  await soon('the newest segments are drawn alone', async () => (await remote.count()) === 20);

  await page.getByRole('link', { name: 'List remote segments' }).click();
  const rows = page.getByRole('grid', { name: 'Remote segments, newest first' });
  await rows.getByText('copied').first().waitFor();
  await lookEverywhere(page, 'tiered-segments');

  await visit(page, `${partition}?tab=retention&retention_bytes=500000`);
  await page.getByText(/^Remote retention deletes \d+ segments/).waitFor();
  await lookEverywhere(page, 'tiered-retention');
});

await run('remote records', { allowed: [409] }, async (page) => {
  await page.goto(`${partition}?tab=records&offset=0`);
  const first = page.locator('li.record').first();
  await first.getByText('remote storage').waitFor();
  expect('a remote record has no link to a local batch', (await first.getByText('batch').count()) === 0);
  await first.getByRole('link', { name: 'Life of record 0' }).click();
  await page.getByText('The record is not on this broker').waitFor();
  await lookEverywhere(page, 'tiered-life');

  await visit(page, `${partition}?tab=lookup&offset=60`);
  await page.getByRole('list', { name: 'Lookup steps' }).getByText('download').waitFor();
  await lookEverywhere(page, 'tiered-lookup');

  await visit(page, `${partition}?tab=records&offset=${tiers.remote[1].base}`);
  await page.getByRole('alert').getByText('from remote storage').waitFor();
  await settle(page);
  await look(page, 'a missing object');
});

await end();
