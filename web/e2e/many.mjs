// 10,000 partitions, half of them of the topic `wide` (tests/e2e/page_e2e.py): node e2e/many.mjs BASE
import { script, settle } from './browser.mjs';

const { run, opens, quick, soon, end } = await script('many');

await run('10,000 partitions', {}, async (page) => {
  const toLastRow = (key) =>
    quick(page, `the way to ${key}`, async () => {
      await page.locator('td[tabindex="0"]').first().focus();
      await page.keyboard.press('Control+End');
      await page.locator(`tr[data-key="${key}"]`).waitFor();
      await settle(page);
    });
  await opens(page, '/topics', 'tr[data-key]');
  await soon('all are counted', async () =>
    (await page.locator('main').innerText()).includes('5,001 topics with 10,000 partitions'),
  );
  await toLastRow('wide');
  await opens(page, '/topics/wide?order=records', 'tr[data-key]');
  await toLastRow('4999');
  await opens(page, '/topics/wide/4999', '#files');
});

await end();
