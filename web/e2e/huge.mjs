// A log of 50 GiB, `large`, and one of 2,100 segments of two offsets, `long` (tests/e2e/page_e2e.py): node e2e/huge.mjs BASE
import { script, settle } from './browser.mjs';

const { run, look, opens, quick, expect, soon, end } = await script('huge');

await run('50 GiB, and 2,100 segments', {}, async (page) => {
  await opens(page, '/topics', 'tr[data-key=large]');
  await soon('its size is told', async () =>
    (await page.locator('tr[data-key=large]').innerText()).includes('50.0 GiB'),
  );
  for (const [query, selector] of [
    ['', '#files'],
    ['tab=index', 'tr[data-key]'],
    ['tab=lookup&offset=25000', '#answer'],
    ['tab=retention', '#verdict'],
    // Only the map meets the damage there, and it is told in words too.
    ['tab=map&segment=0', 'button:text("Show it in the drawing")'],
  ])
    await opens(page, `/topics/large/0?${query}`, selector);
  await quick(page, 'zooming from a gibibyte to one batch', async () => {
    await page.getByRole('application').hover();
    for (let i = 0; i < 20; i += 1) await page.mouse.wheel(0, -400);
    await soon('a few KiB are in sight', async () => / KiB in view/.test(await page.locator('.sight').textContent()));
    await settle(page);
  });

  await opens(page, '/topics/long/0', '#files');
  expect('the oldest in sight is not called the oldest', (await page.getByText('The oldest segment').count()) === 0);
  for (const [name, drawn] of [
    ['oldest', '1 to 150'],
    ['newer →', '151 to 300'],
    ['← older', '1 to 150'],
  ]) {
    await page.getByRole('link', { name, exact: true }).click();
    await page.getByText(`Segments ${drawn} of 2,100`).waitFor();
  }
  await opens(page, '/topics/long/0?tab=retention', '#verdict');
  await opens(page, '/topics/long/0?tab=lookup&offset=7', '.chosen[aria-label^="Segment 6,"]');
  await page.getByRole('link', { name: 'See the record' }).click();
  await page.getByRole('link', { name: 'Batch of record 7' }).click();
  await soon(
    'an old record leads to its own batch',
    async () => (await page.locator('#batch').innerText()) === 'Batch with offset 7',
  );
  await opens(page, '/topics/long/0?tab=map&segment=2000', 'h2:text("00000000000000002000.log")');
  await look(page, 'a window of segments');
});

await end();
