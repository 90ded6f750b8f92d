// Does what the page lets one try, in its dialogs, and what is refused: node e2e/actions.mjs BASE
// A broker that allows actions, with the topics `playground` (records with keys) and `aircraft` (compacted), and the groups `resting`
// (of playground, without members) and `departures` (with a member).
import { kIsLong, kPhone, script, settle } from './browser.mjs';

const { base, ask, run, look: lookOnce, lookEverywhere, expect, soon, end } = await script('actions');

const dialog = (page) => page.locator('dialog');
const outcome = (page) => dialog(page).locator('.result');

async function opened(page, path, button) {
  await page.goto(base + path);
  await page.getByRole('button', { name: button, exact: true }).click();
  await dialog(page).waitFor();
  await settle(page);
}
async function done(page, button, words) {
  await dialog(page).getByRole('button', { name: button, exact: true }).click();
  await soon(`${button}: ${words}`, async () => words.test(await outcome(page).innerText()), '');
  if (!words.test(await outcome(page).innerText())) console.log(`  it says: ${await outcome(page).innerText()}`);
}
const ends = async () => (await ask('/api/v1/topics/playground')).partitions.map((one) => Number(one.log_end));

// The everyday run does each action once and looks at its dialog in all layouts. The long run repeats it in each.
const look = kIsLong ? lookOnce : lookEverywhere;
const shapes = [
  { shape: 'light', options: {} },
  { shape: 'dark', options: { theme: 'dark' } },
  { shape: 'phone', options: { size: kPhone } },
];

for (const { shape, options } of kIsLong ? shapes : shapes.slice(0, 1)) {
  await run(`produce, ${shape}`, options, async (page) => {
    const before = (await ends()).reduce((a, b) => a + b, 0);
    await opened(page, '/topics/playground', 'Produce a record…');
    await dialog(page).getByLabel('Key', { exact: true }).fill('anna');
    await dialog(page).getByLabel('Value', { exact: true }).fill('{"by":"the page"}');
    await dialog(page).getByRole('button', { name: 'Add a header' }).click();
    await dialog(page).getByLabel('Header key').fill('from');
    await dialog(page).getByLabel('Header value').fill('e2e');
    await soon('it says where the key goes', async () => /murmur2 hash is/.test(await dialog(page).innerText()));
    await look(page, `produce, ${shape}`);
    await done(page, 'Produce', /offset/i);
    await look(page, `produced, ${shape}`);
    await soon('there is one record more', async () => (await ends()).reduce((a, b) => a + b, 0) === before + 1);
    await page.getByRole('link', { name: /^View the record/ }).click();
    await page.waitForURL(/tab=records/);
    await page.locator('li.record').first().waitFor();
    await soon('and it is read from its offset', async () =>
      (await page.locator('li.record').first().innerText()).includes('the page'),
    );
    await soon('with a time that names its zone', async () =>
      /\dT\d\d:\d\d:\d\d\.\d{3}(Z|[+-]\d\d:\d\d)/.test(await page.locator('li.record').first().innerText()),
    );
    // insertText() obeys maxlength, as a paste does.
    await opened(page, '/topics/playground', 'Produce a record…');
    await dialog(page).getByRole('button', { name: 'Add a header' }).click();
    const long = dialog(page).getByLabel('Header value');
    await long.focus();
    await page.keyboard.insertText('x'.repeat(10_001));
    await soon('long text is not cut', async () => (await long.inputValue()).length === 10_001);
    // A tombstone needs a key.
    await opened(page, '/topics/playground', 'Produce a record…');
    await dialog(page).getByLabel('tombstone').check();
    await soon('a tombstone without a key is refused', async () =>
      dialog(page).getByRole('button', { name: 'Produce', exact: true }).isDisabled(),
    );
  });

  await run(`maintain, ${shape}`, { ...options, allowed: [400] }, async (page) => {
    await opened(page, '/topics/playground', 'Roll, retain, compact…');
    await look(page, `maintain, ${shape}`);
    await done(page, 'Run', /segment|roll|empty/i);
    for (const [title, words] of [
      ['Retain', /segment|delet|nothing/i],
      ['Reindex', /index/i],
      ['Compact', /compact/i],
    ]) {
      await dialog(page)
        .getByRole('radio', { name: new RegExp(`^${title}`) })
        .check();
      await done(page, 'Run', words);
    }
    await look(page, `what is not compacted is not, ${shape}`);
    await opened(page, '/topics/aircraft', 'Roll, retain, compact…');
    await dialog(page)
      .getByRole('radio', { name: /^Compact/ })
      .check();
    await done(page, 'Run', /clean|compact|dirty|record|nothing/i);
  });

  await run(`reset, ${shape}`, { ...options, allowed: [400, 409] }, async (page) => {
    await opened(page, '/groups/resting', 'Reset offsets…');
    await look(page, `reset, ${shape}`);
    await done(page, 'Preview', /Old\s+New/);
    await done(page, 'Reset', /Reset the offsets of/);
    const offsets = (await ask('/api/v1/groups/resting')).offsets;
    expect(
      'it goes on at the log start',
      offsets.every((one) => one.committed === one.log_start),
    );
    await dialog(page).locator('select').last().selectOption('offset');
    await dialog(page).getByLabel('Next offset to read').fill('no number');
    await soon('what is no offset is refused', async () =>
      dialog(page).getByRole('button', { name: 'Preview', exact: true }).isDisabled(),
    );
    await look(page, `reset to an offset, ${shape}`);
    await opened(page, '/groups/departures', 'Reset offsets…');
    await soon('it warns of members', async () => (await dialog(page).innerText()).includes('has active members'));
    await done(page, 'Preview', /member|active|not empty|refuse/i);
    await look(page, `refused, ${shape}`);
  });

  await run(`partitions, ${shape}`, options, async (page) => {
    const before = (await ends()).length;
    await opened(page, '/topics/playground', 'Add partitions…');
    await soon('it shows keys that move', async () => /Of \d+ keys? in/.test(await dialog(page).innerText()));
    await look(page, `partitions, ${shape}`);
    const wanted = dialog(page).getByRole('spinbutton');
    await wanted.fill(String(before));
    await soon('no partition more is refused', async () =>
      dialog(page).getByRole('button', { name: 'Add partitions', exact: true }).isDisabled(),
    );
    await wanted.fill(String(before + 1));
    await done(page, 'Add partitions', /partition/i);
    await soon('there is one partition more', async () => (await ends()).length === before + 1);
    await look(page, `partitions added, ${shape}`);
  });
}

await end();
