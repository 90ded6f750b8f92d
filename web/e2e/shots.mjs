// Pictures of every view: node e2e/shots.mjs BASE OUT, with a broker or `cordwood inspect` behind BASE (or the fixtures of `vite dev`).
// OUT gets NAME-light.png, NAME-dark.png and NAME-phone.png. What is not there (no groups in a directory) is left out.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { kDesktop, kPhone, newPage, open, settle } from './browser.mjs';

if (process.argv[3] === undefined) {
  console.error('node e2e/shots.mjs BASE OUT [NAME of the only view [its ADDRESS]]');
  process.exit(1);
}
const base = process.argv[2].replace(/\/$/, '');
const out = process.argv[3];
const only = process.argv[4];
const failures = [];
let checks = 0;

const ask = async (path) => {
  const response = await fetch(base + path).catch(() => null);
  return response?.ok ? response.json() : null;
};
const named = encodeURIComponent;

const about = await ask('/api/v1/about');
if (about === null) {
  console.error(`no inspector answers at ${base}`);
  process.exit(1);
}

/** The name and the address of each view that this inspector has something for. */
async function views() {
  if (process.argv[5] !== undefined) return [[only, process.argv[5]]];
  const all = [['topics', '/topics']];
  const topics = (await ask('/api/v1/topics?limit=500'))?.rows ?? [];
  const largest = (rows) =>
    rows.reduce((a, b) => (Number(b.size_bytes) > Number(a?.size_bytes ?? -1) ? b : a), undefined);
  const topic = largest(topics.filter((row) => !row.internal)) ?? largest(topics);
  if (topic !== undefined) {
    all.push(['topic', `/topics/${named(topic.name)}`]);
    all.push(['topic-search', `/topics/${named(topic.name)}?tab=search&text=LAX`]);
    if (about.mode === 'broker') all.push(['topic-follow', `/topics/${named(topic.name)}?tab=follow`]);
    const rows = (await ask(`/api/v1/topics/${named(topic.name)}`))?.partitions ?? [];
    const partition = rows.find((row) => row.size_bytes > 0)?.partition ?? 0;
    const at = `/topics/${named(topic.name)}/${partition}`;
    const log = await ask(`/api/v1/topics/${named(topic.name)}/partitions/${partition}`);
    const middle = log === null ? 0n : (BigInt(log.log_start) + BigInt(log.log_end)) / 2n;
    const segment = log?.segments.findLast((one) => BigInt(one.base) <= middle)?.base ?? '0';
    all.push(['partition-overview', at]);
    for (const tab of ['map', 'batch', 'index', 'records', 'compaction'])
      all.push([`partition-${tab === 'map' ? 'segments' : tab}`, `${at}?tab=${tab}&segment=${segment}`]);
    all.push(
      ['partition-retention', `${at}?tab=retention&retention_ms=${12 * 3_600_000}`],
      ['partition-look-up', `${at}?tab=lookup&offset=${middle}`],
      ['partition-life', `${at}?tab=life&offset=${middle}`],
    );
  }
  const compacted = topics.find((row) => !row.internal && row.cleanup_policy.includes('compact'));
  if (compacted !== undefined && compacted !== topic)
    all.push(['compacted-compaction', `/topics/${named(compacted.name)}/0?tab=compaction`]);
  const groups = (await ask('/api/v1/groups?limit=500'))?.rows ?? [];
  if (groups.length > 0) {
    const group = groups.reduce((a, b) => (b.partitions > a.partitions ? b : a));
    const first = (await ask(`/api/v1/groups/${named(group.name)}`))?.offsets[0];
    all.push(
      ['groups', '/groups'],
      ['group', `/groups/${named(group.name)}?at=${named(`${first?.topic}-${first?.partition}`)}`],
    );
  }
  const demos = (await ask('/api/v1/demos'))?.rows ?? [];
  if (demos.length > 0) all.push(['demos', '/demos']);
  for (const demo of demos) all.push([`demo-${demo.name}`, `/demos/${named(demo.name)}?step=${demo.steps}`]);
  const steps = 'append count=12 size=200\nappend count=4 batch=4 size=120\nlookup offset=10';
  all.push(['playground', `/playground?${new URLSearchParams({ steps })}`]);
  if (about.in_cluster) all.push(['cluster', '/cluster']);
  all.push(['storage', '/storage'], ['about', '/about']);
  return all.filter(([name]) => only === undefined || name === only);
}

/** As tall as what the view shows, up to `tallest`. */
async function picture(page, { theme, size, tallest }) {
  await page.emulateMedia({ colorScheme: theme });
  await page.setViewportSize({ width: size.width, height: tallest });
  await settle(page);
  const bottom = await page.locator('main > :last-child').evaluate((view) => view.getBoundingClientRect().bottom);
  const clip = { x: 0, y: 0, width: size.width, height: Math.min(Math.ceil(bottom), tallest) };
  return page.screenshot({ animations: 'disabled', caret: 'hide', clip });
}

const shapes = {
  light: { theme: 'light', size: kDesktop, tallest: 1100 },
  dark: { theme: 'dark', size: kDesktop, tallest: 1100 },
  phone: { theme: 'light', size: kPhone, tallest: 2400 },
};
// These views show what the broker has measured over time, so they are taken last, once it has run for a minute.
const isCharted = ([name]) => about.mode === 'broker' && ['topics', 'topic', 'storage'].includes(name);

mkdirSync(out, { recursive: true });
const browser = await open();
const all = await views();
if (all.length === 0) failures.push(`no view is named ${only}`);

async function take({ page, problems }, name) {
  try {
    await page.locator('main h1').first().waitFor();
    if (about.mode === 'broker') await page.getByRole('button', { name: 'Live' }).waitFor();
    if (name === 'topic-follow') {
      await page.locator('li.match').first().waitFor();
      await page.getByRole('button', { name: 'Pause', exact: true }).click();
    }
    if (name === 'partition-batch') await page.locator('.fields tbody tr', { hasText: 'crc' }).focus();
    if (name === 'replicas') await page.getByRole('list', { name: 'Replicas' }).waitFor();
    for (const [shape, how] of Object.entries(shapes)) {
      checks += 1;
      writeFileSync(join(out, `${name}-${shape}.png`), await picture(page, how));
    }
    for (const alert of await page.getByRole('alert').allTextContents()) failures.push(`${name}: ${alert.trim()}`);
  } catch (error) {
    failures.push(`${name}: ${error.message.split('\n')[0]}`);
  }
  for (const problem of problems.splice(0)) failures.push(`${name}: ${problem}`);
}

const tab = await newPage(browser);
for (const view of [...all.filter((one) => !isCharted(one)), ...all.filter(isCharted)]) {
  const [name, path] = view;
  if (isCharted(view)) await new Promise((done) => setTimeout(done, about.started_ms + 60_000 - Date.now()));
  await tab.page.setViewportSize(kDesktop);
  await tab.page.goto(base + path);
  await take(tab, name);
}
await browser.close();
for (const failure of failures) console.log(failure);
console.log(`shots: ${checks} checks, ${failures.length} failures`);
process.exit(failures.length === 0 ? 0 : 1);
