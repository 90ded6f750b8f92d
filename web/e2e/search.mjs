// Searches and follows a topic: node e2e/search.mjs BASE
// BASE is a broker with actions enabled, or `cordwood inspect` on the golden directory `transactions`.
import { script, settle, visit } from './browser.mjs';

const { base, ask, post, run, lookEverywhere, quick, expect, soon, end } = await script('search');

const button = (page, name) => page.getByRole('button', { name, exact: true });
const matches = (page) => page.locator('li.match');

if ((await ask('/api/v1/about')).mode === 'directory') {
  await run('a directory', {}, async (page) => {
    await page.goto(`${base}/topics/g-txn?tab=search`);
    await button(page, 'Find more').click();
    await page.getByText('Search complete: 75 matches').waitFor();
    for (const mark of ['aborted', 'uncommitted'])
      await soon(
        `${mark} records are marked`,
        async () => (await matches(page).getByText(mark, { exact: true }).count()) > 0,
      );
    expect('there is nothing to follow', (await page.getByRole('link', { name: 'Follow' }).count()) === 0);
    await lookEverywhere(page, 'search-transactions');
    await visit(page, `${base}/storage`);
    await page.getByRole('grid', { name: 'Largest topics' }).getByRole('link', { name: 'g-txn' }).waitFor();
    await soon('the disk is measured', async () => /disk used\s+\d/.test(await page.locator('main').innerText()));
  });
  await end();
}

const produce = (key, value) => post('/topics/events/records', { key, value, headers: [{ key: 'via', value: key }] });
await post('/topics', { name: 'events', partitions: 3 });
for (let n = 0; n < 60; n += 1) await produce(`user-${n % 6}`, JSON.stringify({ n, what: n % 20 ? 'view' : 'Refund' }));

await run('search', { allowed: [400] }, async (page) => {
  const search = async (fields, outcome) => {
    for (const label of ['Text', 'Key', 'From'])
      await page.getByLabel(label, { exact: true }).fill(fields[label] ?? '');
    await button(page, 'Search').click();
    await page.getByText(outcome).waitFor();
  };
  await page.goto(`${base}/topics/events`);
  await quick(page, 'listing 50 matches', async () => {
    await page.getByRole('link', { name: 'Search' }).click();
    await page.getByText('50 matches so far').waitFor();
    await settle(page);
  });
  expect('all 50 matches are listed', (await matches(page).count()) === 50);
  await button(page, 'Find more').click();
  await page.getByText('Search complete: 60 matches').waitFor();
  await search({ Key: 'user-1' }, 'Search complete: 10 matches');
  await search({ From: '2999-01-01' }, 'No records match');
  await search({ From: 'soon' }, '“soon” is not a time');
  await search({ Text: 'refund', From: '1h' }, 'Search complete: 3 matches');
  await lookEverywhere(page, 'search');
  await page.reload();
  await page.getByText('Search complete: 3 matches').waitFor();
  await page.getByLabel('regular expression').check();
  await search({ Text: '"n":5\\d' }, 'Search complete: 10 matches');
  await search({ Text: '(' }, 'The search failed');

  // The second step never arrives, so the search is under way until it is cancelled.
  await page.route(/search\?.*cursor=/, () => undefined);
  await page.route(/search\?(?!.*cursor=)/, (route) =>
    route.continue({ url: route.request().url().replace('limit=50', 'limit=15') }),
  );
  await search({}, 'Searched 25 % of 60 offsets');
  await button(page, 'Cancel').click();
  await page.getByText('Search cancelled: 15 matches so far').waitFor();
  await page.unroute(/search\?.*cursor=/);
  await button(page, 'Continue').click();
  await page.getByText('Search complete: 60 matches').waitFor();
  await soon('all 60 matches are listed', async () => (await matches(page).count()) === 60);
  await matches(page)
    .last()
    .getByRole('link', { name: /^Partition/ })
    .click();
  await page.waitForURL(/\/events\/\d\?tab=records&offset=/);
});

await run('follow', { allowed: [404] }, async (page) => {
  await page.goto(`${base}/topics/events?tab=follow`);
  await soon('it starts with the newest records', async () => (await matches(page).count()) === 20);
  await produce('new', 'just arrived');
  await matches(page).first().getByText('just arrived').waitFor();
  await button(page, 'Pause').click();
  await produce('new', 'during the pause');
  await lookEverywhere(page, 'follow');
  expect('nothing arrives during a pause', (await page.getByText('during the pause').count()) === 0);
  await button(page, 'Resume').click();
  await matches(page).first().getByText('during the pause').waitFor();

  await page.getByLabel('Key', { exact: true }).fill('wanted');
  await button(page, 'Apply filter').click();
  await page.getByText('Waiting for new records').waitFor();
  await post('/topics/events/partitions', { partitions: 4 });
  await produce('unwanted', 'x');
  await post('/topics/events/records', { partition: 3, key: 'wanted', value: 'in a new partition' });
  await page.getByText('in a new partition').waitFor();
  await settle(page);
  await soon('the filter applies', async () => (await matches(page).count()) === 1);
  await post('/topics/events/deletion', { confirm: 'events' });
  await page.getByText("topic 'events' has been deleted").waitFor();
  await page.getByText('The data below was loaded earlier.', { exact: true }).waitFor();
  await soon(
    'a deleted topic has no actions',
    async () => (await page.getByRole('group', { name: 'Actions' }).count()) === 0,
  );
});

await end();
