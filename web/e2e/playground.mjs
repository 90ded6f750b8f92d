// Uses the playground as a person would: node e2e/playground.mjs BASE
import { script, settle } from './browser.mjs';
import { unreadable } from './readable.mjs';

const { base, run, look, lookEverywhere, expect, soon, end } = await script('playground');

const address = (steps) => `${base}/playground?${new URLSearchParams({ steps })}`;
const shows = (page, words) =>
  soon(`the page shows "${words}"`, async () => (await page.locator('main').innerText()).includes(words));
const positions = (page) => page.locator('.log text.position').allTextContents();

async function submit(page, button, fields = {}) {
  for (const [label, value] of Object.entries(fields)) await page.getByLabel(label, { exact: true }).fill(value);
  await page.getByRole('button', { name: button, exact: true }).click();
}

await run('steps', { allowed: [400] }, async (page) => {
  await page.goto(`${base}/demos`);
  await page.getByRole('link', { name: 'playground' }).click();
  await shows(page, 'An empty partition');

  await submit(page, 'Append', { Records: '6', 'Per batch': '2', 'Value bytes': '100' });
  await shows(page, 'Appended offsets 0 to 5');
  expect('each record has its position', (await positions(page)).join() === '61,170,340,449,619,728');
  const widthOf = (kind) =>
    page
      .locator(`.log g.${kind} rect`)
      .first()
      .evaluate((rect) => rect.width.baseVal.value + 1);
  const ratio = (await widthOf('record')) / (await widthOf('header'));
  expect('cells are as wide as their bytes', Math.abs(ratio - 109 / 61) < 0.01, String(ratio));

  await submit(page, 'Apply settings', { 'segment.bytes': '600', 'index.interval.bytes': '0' });
  await shows(page, 'rolled a new segment at offset 4');
  await submit(page, 'Look up offset', { Offset: '3' });
  await shows(page, 'Offset 3 is in the batch with offsets 2 to 3, at position 279 of segment 0');
  await shows(page, 'Binary search in');
  await lookEverywhere(page, 'playground');
  await submit(page, 'Look up time', { 'Time t': '2.5 s' });
  await shows(page, 'Offset 4 is the first record at or after');

  const shared = page.url();
  await submit(page, 'Apply settings', { 'segment.ms': '0' });
  await shows(page, 'segment.ms: must be 1 to');
  await look(page, 'a rejected setting');
  await submit(page, 'Append', { Records: '501' });
  await shows(page, 'Step 4: count must be a whole number from 1 to 500');
  await submit(page, 'Let time pass', { Duration: 'soon' });
  await shows(page, 'Duration: enter a time such as');
  expect('rejected changes stay out of the address', page.url() === shared);

  await submit(page, 'Let time pass', { Duration: '1 h' });
  await shows(page, 'Retention deleted 2 segments');
  await submit(page, 'Undo step');
  await shows(page, 'Offset 4 is the first record at or after');
  await submit(page, 'Reset');
  await shows(page, 'An empty partition');
  await page.goto(shared);
  await shows(page, 'Offset 4 is the first record at or after');
  expect('an address keeps the settings', (await page.getByLabel('segment.bytes').inputValue()) === '600');
});

await run('text and compression', { allowed: [400] }, async (page) => {
  await page.goto(address('append count=8 batch=8 codec=zstd'));
  await shows(page, 'Compressed records have no positions of their own');
  await submit(page, 'Append', { Records: '1', 'Or this text': '<b>a b</b>' });
  await shows(page, '<b>a b</b>');
  expect('compressed records share one position', (await positions(page)).length === 2);

  await page.goto(address('fly'));
  await page.getByRole('link', { name: 'Start again with an empty log' }).click();
  await shows(page, 'An empty partition');
});

await run('many records on a phone', { size: { width: 360, height: 780 } }, async (page) => {
  await page.emulateMedia({ reducedMotion: 'reduce' }); // new records slide in, which would move their labels
  await page.goto(address('append count=120 batch=40 size=10'));
  await shows(page, 'Appended offsets 0 to 119');
  await settle(page);
  const found = await page.evaluate(unreadable);
  expect('the log is readable', found.length === 0, found.join('; '));
  expect('every record has its position', (await positions(page)).length === 120);
});

await end();
