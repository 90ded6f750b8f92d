// Plays every guided demo to its end and checks what its last step shows: node e2e/demos.mjs BASE
// The demos are the same on a broker and on `cordwood inspect` of any directory: the engine runs them in memory.
import { kIsLong, script, settle, visit } from './browser.mjs';
import { unreadable } from './readable.mjs';

const { base, ask, run, look, quick, expect, soon, end } = await script('demos');

// What the last step of each must show, whatever else it says: numbers that its story is about, each written once, here.
const ends = {
  append_and_roll: ['segment.ms (30 s)', 'segment 20', 'log end 20 → 21'],
  find_an_offset: ['offset 1000 is not between the log start offset (0)', 'OFFSET_OUT_OF_RANGE'],
  find_by_time: ['no record was found', 'offset -1'],
  retention_by_time: ['log start offset and the log end offset are both 20', 'log start 17 → 20'],
  retention_by_size: ['Segment 22 and its 400 bytes are kept', 'log start 11 → 22'],
  lost_position: [
    'committed 3; resumes at offset 6 and misses offsets 3 to 5',
    'committed 3; resumes at offset 16 and misses offsets 3 to 15',
    'committed 3; gets an exception and keeps its committed offset',
  ],
  keys_and_partitions: ['The newest record for anna is in partition 3', 'orders-4'],
  compaction: ['4 of 9 kept', '902 before, 400 after', 'cleo'],
  crash_and_recovery: ['The log end offset is still 12', '0 bytes were truncated'],
  a_transaction: ['0, 1, 2, 4, 5, 6', '0, 1, 2, 6', 'producer 8 from offset 4'],
  leader_failover: [
    'orders-0 on broker 2 (leader in epoch 1)',
    'anna, bert, emil, finn, dora',
    'the failover lost cleo (acks=1)',
    'broker 1: high watermark 4 → 5',
  ],
  self_healing: ['anna, bert, cleo, dora, emil', "identical to the leader's", 'No record was lost'],
  tiered_storage: ['moves the log start to 3', 'dora, emil, finn, gina', 'log start 0 → 3'],
};

const demos = (await ask('/api/v1/demos'))?.rows ?? [];
expect('there are thirteen demos', demos.length === 13, String(demos.length));
for (const name of Object.keys(ends))
  expect(
    `${name} is there`,
    demos.some((one) => one.name === name),
  );

await run('list', {}, async (page) => {
  await page.goto(`${base}/demos`);
  await page.locator('main li').first().waitFor();
  await settle(page);
  for (const one of demos) {
    await soon(
      `${one.title} is listed`,
      async () => (await page.getByRole('link', { name: one.title, exact: true }).count()) === 1,
    );
    await soon(`with its question`, async () => (await page.locator('main').innerText()).includes(one.question));
  }
  await look(page, 'the list');
  await page.getByRole('link', { name: demos[0].title, exact: true }).click();
  await page.waitForURL(/\/demos\/[^/?]+$/);
});

const spaces = (text) =>
  text
    .replace(/(?<=\d),(?=\d{3})/g, '')
    .replace(/\s+/g, ' ')
    .trim();
const text = async (page) => spaces(await page.locator('main').innerText());

for (const [number, row] of demos.entries()) {
  const theme = number % 2 === 0 ? 'light' : 'dark';
  await run(row.name, { theme }, async (page) => {
    const demo = await ask(`/api/v1/demos/${row.name}`);
    expect(`${row.name} has the steps of the list`, demo.steps.length === row.steps);
    const problem = (at) => `${row.name}, step ${at + 1} of ${demo.steps.length}`;
    const plays = kIsLong || number === 0; // all demos share one player
    if (plays) await page.clock.install(); // reading takes minutes
    await page.goto(`${base}/demos/${row.name}`);
    await page.locator('#step').waitFor();
    await settle(page);
    // Step by step: each shows its words, its logs, its groups, its facts.
    await quick(page, `${row.name}, stepped through,`, async () => {
      for (const [at, step] of demo.steps.entries()) {
        if (at > 0) await page.keyboard.press('ArrowRight');
        await page.getByText(`step ${at + 1} of ${demo.steps.length}`).waitFor();
        const told = await text(page);
        await soon(
          `${problem(at)}: its title`,
          async () => spaces(await page.locator('#step').innerText()) === spaces(step.title),
        );
        expect(`${problem(at)}: what it does`, told.includes(spaces(step.does)), step.does);
        expect(`${problem(at)}: what it says`, told.includes(spaces(step.says)), step.says);
        for (const fact of step.facts)
          expect(`${problem(at)}: ${fact.name}`, told.includes(spaces(fact.value)), fact.value);
        for (const group of step.groups)
          expect(`${problem(at)}: ${group.name}`, told.includes(spaces(group.says)), group.says);
        const drawings = page.getByRole('region', { name: /^Log of / });
        await soon(`${problem(at)}: its logs`, async () => (await drawings.count()) === step.logs.length);
        if (step.lookup !== null)
          await soon(
            `${problem(at)}: the steps of its look-up`,
            async () =>
              (await page.getByRole('list', { name: 'Lookup steps' }).locator('> li').count()) ===
              step.lookup.steps.length,
          );
        expect(`${problem(at)}: no cost where none was measured`, !told.includes('µs'));
      }
    });
    // Outside of what is timed: axe itself takes long.
    const strange = demo.steps.findIndex((step) => step.lookup !== null || step.logs.some((log) => !log.open));
    if (strange > 0) {
      await visit(page, `${base}/demos/${row.name}?step=${strange + 1}`);
      await page.locator('#step').waitFor();
      await settle(page);
      await look(page, problem(strange));
    }
    // Played from the start to the end by itself.
    if (plays) {
      await page.keyboard.press('Home');
      await page.getByText(`step 1 of ${demo.steps.length}`).waitFor();
      await page.getByLabel('speed').selectOption('4');
      await page.getByRole('button', { name: 'Play', exact: true }).click();
      await soon(
        `${row.name} plays`,
        async () => (await page.getByRole('button', { name: 'Pause', exact: true }).count()) === 1,
      );
      for (let i = 1; i < demo.steps.length; i += 1) {
        await page.clock.fastForward(6000); // more than the longest step at this speed
        await page.getByText(`step ${i + 1} of ${demo.steps.length}`).waitFor();
      }
      await page.getByRole('button', { name: 'Play', exact: true }).waitFor();
    } else {
      await page.keyboard.press('End');
      await page.getByText(`step ${demo.steps.length} of ${demo.steps.length}`).waitFor();
    }
    const last = await text(page);
    for (const words of ends[row.name] ?? []) expect(`${row.name} ends with: ${words}`, last.includes(words));
    await soon(
      `${row.name}: the step is in the address`,
      () => new URL(page.url()).searchParams.get('step') === String(row.steps),
    );
    await look(page, problem(row.steps - 1));
    await page.keyboard.press('ArrowLeft');
    await page.getByText(`step ${demo.steps.length - 1} of ${demo.steps.length}`).waitFor();
    // An address opens its step.
    await page.goto(`${base}/demos/${row.name}?step=2`);
    await page.getByText(`step 2 of ${demo.steps.length}`).waitFor();
    await soon(
      `${row.name}: an address opens its step`,
      async () => spaces(await page.locator('#step').innerText()) === demo.steps[1].title,
    );
  });
}

await run('a demo that is not there', { allowed: [404] }, async (page) => {
  await page.goto(`${base}/demos/nothing`);
  await page.getByRole('alert').first().waitFor();
  await look(page, 'a demo that is not there');
});

// Every step of every demo, on the narrowest common phone.
await run('phone', { size: { width: 360, height: 780 } }, async (page) => {
  await page.emulateMedia({ reducedMotion: 'reduce' }); // new records slide in, which would move their labels
  await page.goto(`${base}/demos`);
  await page.locator('main li').first().waitFor();
  await look(page, 'phone, the list');
  for (const row of demos) {
    const { steps } = await ask(`/api/v1/demos/${row.name}`);
    await visit(page, `${base}/demos/${row.name}`);
    await page.getByRole('heading', { name: row.title, exact: true, level: 1 }).waitFor();
    await settle(page);
    for (const [at, step] of steps.entries()) {
      if (at > 0) await page.keyboard.press('ArrowRight');
      await page.getByText(`step ${at + 1} of ${steps.length}`).waitFor();
      if (step.lookup !== null) await settle(page);
      const what = `phone, ${row.name}, step ${at + 1}`;
      const found = await page.evaluate(unreadable);
      expect(`${what} is readable`, found.length === 0, found.join('; '));
      const labelled = await page.locator('.log text.number').allTextContents();
      const positions = (await page.locator('.log text.position').allTextContents()).map(spaces);
      const missing = step.logs
        .flatMap((log) => log.segments.flatMap((segment) => segment.batches.flatMap((batch) => batch.records)))
        .filter((record) => !labelled.includes(record.offset) || !positions.includes(String(record.position)));
      expect(
        `${what} shows the offset and position of every record`,
        missing.length === 0,
        missing.map((one) => one.offset).join(),
      );
    }
    await look(page, `phone, ${row.name}`);
  }
});

await end();
