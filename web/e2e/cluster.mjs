// The cluster page, a partition's replicas, and stopping the page's own broker: node e2e/cluster.mjs BASE
// BASE is broker 1 of `cordwood --brokers 3`, with actions enabled. `orders-0` has the replicas 2,1,3 and `remote-0` has 2,3.
import { script, settle, visit } from './browser.mjs';

const { base, ask, post, run, look, lookEverywhere, soon, end } = await script('cluster');

const card = (page, id) => page.getByRole('listitem', { name: `Broker ${id}` });
const replica = (page, id) =>
  page
    .getByRole('list', { name: 'Replicas' })
    .getByRole('listitem')
    .filter({ hasText: `Broker ${id}` });
const press = (page, name) => page.getByRole('button', { name, exact: true }).click();
const produce = (value) => post('/topics/orders/records', { partition: 0, value, headers: [] });
const replicas = async () => (await ask('/api/v1/topics/orders/partitions/0/replicas'))?.replicas ?? [];

await run('a broker stops, falls behind and starts', { allowed: [404, 503], restarts: true }, async (page) => {
  await produce('first');
  await post('/topics/remote/records', { value: 'stored elsewhere', headers: [] });
  await soon(
    'all replicas have the record',
    async () => (await replicas()).filter((one) => one.log_end === '1').length === 3,
  );
  await page.goto(`${base}/cluster`);
  await page.getByText('3 of 3 brokers are running').waitFor();

  await press(page, 'Kill broker 3');
  await card(page, 3).getByText('stopped').waitFor();
  await page.getByRole('link', { name: 'orders-0' }).waitFor();
  await lookEverywhere(page, 'cluster');

  await produce('second');
  await page.getByRole('link', { name: 'orders-0' }).click();
  await replica(page, 3).getByText('out of sync').waitFor();
  await replica(page, 2).getByText('leader', { exact: true }).waitFor();
  await page.getByText('high watermark 2').waitFor();
  await lookEverywhere(page, 'replicas');

  await visit(page, `${base}/topics/orders`);
  const rows = page.getByRole('grid', { name: 'Partitions of orders' });
  await rows.getByText('under-replicated').first().waitFor();
  await settle(page);
  await look(page, 'a replicated topic');

  await visit(page, `${base}/topics/remote?tab=search&text=elsewhere`);
  await page.getByText('Search complete: 1 match.').waitFor();
  await visit(page, `${base}/topics/remote`);
  await page.getByText('1 partition holds 1 record. This broker has 0 of them').waitFor();
  await page.getByRole('grid', { name: 'Partitions of remote' }).getByRole('link', { name: '0' }).click();
  await page.getByText('this broker has no replica of it').waitFor();
  await page.getByText('stored elsewhere').waitFor();
  await page.getByRole('link', { name: 'broker 2' }).waitFor();
  await lookEverywhere(page, 'remote-records');
  await page.getByRole('link', { name: 'Replicas' }).click();
  await replica(page, 2).waitFor();

  // The page's own broker: the port closes, and comes back with the directory and then with the broker.
  await page.getByRole('navigation', { name: 'Views' }).getByRole('link', { name: 'Cluster' }).click();
  await press(page, 'Stop broker 1');
  await page.getByText('Broker 1 is stopped').waitFor();
  await press(page, 'Start broker 1');
  await page.getByRole('button', { name: 'Live' }).waitFor();
  await press(page, 'Start broker 3');
  await page.getByText('all replicas are in sync').waitFor();
  await soon('no error is left', async () => (await page.getByRole('alert').count()) === 0);

  await card(page, 3).getByRole('link', { name: 'Open its inspector' }).click();
  await card(page, 3).getByText('this inspector').waitFor();
});

await end();
