// A share group and a streams group, as tests/e2e/group_types_scene.py sets them up: node e2e/group_types.mjs BASE
import { kPhone, script } from './browser.mjs';

const { run, opens, look, expect, soon, end } = await script('group_types');

await run('a share group', {}, async (page) => {
  await opens(page, '/groups/queue', '#windows');
  const partition = page.getByRole('group', { name: 'Share partition jobs-0' });
  await soon('every state is counted', async () =>
    /lag 15\s+3 available\s+2 acquired\s+2 acknowledged\s+1 archived/.test(await partition.innerText()),
  );
  const axis = await partition.getByRole('img').boundingBox();
  const acquired = await partition.locator('.piece.acquired').boundingBox();
  expect('two of eight offsets fill a quarter of the axis', Math.abs(acquired.width / axis.width - 0.25) < 0.01);
  await partition.getByText('4 ranges').click();
  await partition.getByText('2 to 3: acquired by <img src=x onerror=broken=1>').waitFor();
  expect('the member id is text', !(await page.locator('img').count()));
  await look(page, 'a share group');
});

await run('a streams group', { size: kPhone, theme: 'dark' }, async (page) => {
  await opens(page, '/groups/counter', '#topology');
  const topology = await page.getByRole('region', { name: 'Topology' }).innerText();
  expect('the topics are shown', /2 tasks\s+reads\s+clicks\s*changelogs\s+counter-totals/.test(topology), topology);
  const members = await page.getByRole('region', { name: 'Members' }).innerText();
  expect('the tasks are shown', /current\s+active 0_0, 0_1\s+target\s+active 0_0, 0_1/.test(members), members);
  await look(page, 'a streams group on a phone');
  await opens(page, '/groups/queue', '#windows');
  await look(page, 'a share group on a phone');
});

await end();
