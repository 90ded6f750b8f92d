// What must follow a growing log, and what must stand still: node e2e/live.mjs BASE
// BASE is a broker that examples/flights/tour.py writes to, or `cordwood inspect` of that broker's directory.
import { script, settle } from './browser.mjs';

const { base, ask, post, run, look, expect, soon, end } = await script('live');

const maintain = (topic, kind) => post(`/topics/${topic}/partitions/0/maintenance`, { kind });

async function changes(what, locator) {
  const before = await locator.innerText();
  await soon(what, async () => (await locator.innerText()) !== before);
}

await run('a growing log', {}, async (page) => {
  await page.goto(`${base}/topics/flights/0`);
  await changes('the partition grows', page.locator('.summary'));
});

if ((await ask('/api/v1/about')).mode === 'broker') {
  await run('a broker at work', {}, async (page) => {
    await page.goto(`${base}/topics/flights/0?tab=batch`);
    const batch = await page.locator('#batch').innerText();
    await soon('the records are flights', async () =>
      (await page.locator('li.record').first().innerText()).includes('"tailnum"'),
    );
    await maintain('flights', 'roll');
    await changes('the roll is seen', page.locator('.summary'));
    await settle(page);
    expect('the batch stays through a roll', (await page.locator('#batch').innerText()) === batch);
    await soon('for the address names its segment', () => new URL(page.url()).searchParams.has('segment'));

    await maintain('flights', 'roll');
    const active = (await ask('/api/v1/topics/flights/partitions/0')).segments.at(-1);
    await page.goto(`${base}/topics/flights/0?tab=map&segment=${active.base}`);
    await page.locator('.checked:not(:empty)').waitFor();
    // No more cells come: whatever is drawn from here on was drawn before.
    await page.route('**/map?*', () => undefined);
    await changes('the map grows', page.locator('.sight'));
    await page.evaluate(() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))));
    expect('the map keeps its cells until new ones come', (await page.locator('.checked').textContent()) !== '');
  });

  await run('the cleaner and a group', {}, async (page) => {
    await page.goto(`${base}/topics/aircraft/0?tab=compaction`);
    await page.getByText('once another segment can be compacted').waitFor();
    const most = page.locator('tr[data-key] td:nth-child(2)').first();
    await soon('a key has several records', async () => Number(await most.innerText()) > 1);
    await maintain('aircraft', 'roll');
    await maintain('aircraft', 'compact');
    await page.getByRole('heading', { name: 'Last run' }).waitFor();
    await soon('and one after the run', async () => (await most.innerText()) === '1');
    await look(page, 'the card after a run');

    await page.goto(`${base}/topics/flights/0?tab=life&offset=2500`);
    await page.getByText('Group billing has committed offset 2,000 and has').waitFor();
    await post('/groups/billing/offsets', { topic: 'flights', to: '3000' });
    await page.getByText('Group billing has committed offset 3,000, so it is past').waitFor();
  });
}

await end();
