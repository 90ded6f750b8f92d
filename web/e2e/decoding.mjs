// Decoded records, whole values, paging backwards, search by field and downloads: node e2e/decoding.mjs BASE
// BASE is a broker with the topics of tests/e2e/decoding_scene.py.
import { readFile } from 'node:fs/promises';
import { script, settle, visit } from './browser.mjs';

const { base, run, lookEverywhere, expect, end } = await script('decoding');

const button = (page, name) => page.getByRole('button', { name, exact: true });
const rows = (page) => page.locator('li.record');

async function downloaded(page, name) {
  const [file] = await Promise.all([page.waitForEvent('download'), button(page, name).first().click()]);
  return readFile(await file.path(), 'utf8');
}

await run('records', {}, async (page, context) => {
  await page.goto(`${base}/topics/payments/0?tab=records`);
  await page.getByText('"city":"Zürich"').first().waitFor();
  await page.getByText('Avro, schema 1').first().waitFor();
  await page.getByLabel('Key format').selectOption('long');
  await page.getByText('9007199254740993', { exact: true }).waitFor();

  await page.getByRole('link', { name: 'last' }).click();
  await page.getByText('Not decoded: schema 99').waitFor();
  await page.getByRole('link', { name: '← previous' }).click();
  await page.getByText('Records before offset 11').waitFor();
  await rows(page).nth(10).waitFor();
  await settle(page);
  expect('the previous page has the other records', (await rows(page).count()) === 11);

  await visit(page, `${base}/topics/payments/0?tab=records&offset=58&keys=long`);
  await page.getByText('Not decoded: schema 99').waitFor();
  await lookEverywhere(page, 'decoded');
  await page.setViewportSize({ width: 390, height: 844 });
  const lines = await page
    .getByText('traceparent')
    .first()
    .evaluate((name) => {
      const range = document.createRange();
      range.selectNodeContents(name);
      return range.getClientRects().length;
    });
  expect('a header name stays on one line', lines === 1, `${lines} lines`);

  await context.grantPermissions(['clipboard-read', 'clipboard-write']);
  await visit(page, `${base}/topics/large/0?tab=records`);
  await button(page, 'Show all: value').click();
  await page.getByText('"payload": "ada"').waitFor();
  const stored = `{"schema":"${'0'.repeat(20_000)}","payload":"ada"}`;
  await button(page, 'Copy: value').click();
  await page.getByText('Copied.').waitFor();
  expect('the whole value is copied', (await page.evaluate(() => navigator.clipboard.readText())) === stored);
  expect('the whole value is downloaded', (await downloaded(page, 'Download: value')) === stored);
});

await run('search', { allowed: [400] }, async (page) => {
  await page.goto(`${base}/topics/payments?tab=search&keys=long&key=9007199254740993`);
  await page.getByText('Search complete: 1 match.').waitFor();
  await page.getByLabel('Key', { exact: true }).fill('');
  await page.getByLabel('Field').fill('customer.id=7 && customer.city=Zürich');
  await page.getByLabel('Order').selectOption('newest');
  await button(page, 'Search').click();
  await page.getByText('Search incomplete: 6 matches.').waitFor();
  await page.getByText('1 record could not be decoded').waitFor();
  expect('the newest match is first', (await rows(page).first().locator('.offset').innerText()) === '57');

  const lines = (await downloaded(page, 'JSON Lines')).trimEnd().split('\n');
  expect('the export has the matches and a warning', lines.length === 7 && lines[6].includes('"incomplete":true'));
  await page.getByText('Matches may be missing').waitFor();
  expect('the CSV has decoded values', (await downloaded(page, 'CSV')).includes('""city"":""Zürich""'));
  await page.getByText('Matches may be missing').waitFor();
  await lookEverywhere(page, 'field-search');

  await page.getByLabel('Field').fill('customer.id');
  await button(page, 'Search').click();
  await page.getByText('The search failed').waitFor();
});

await end();
