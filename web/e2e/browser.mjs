// A page in the installed Chromium, and what every view must not do: errors in the console, long tasks, findings of axe.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { chromium } from 'playwright-core';

const axeSource = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

export const kDesktop = { width: 1280, height: 860 };
export const kPhone = { width: 390, height: 844 };
export const kIsLong = Boolean(process.env.CORDWOOD_LONG);
/** RUNS selects the runs of a script by name. */
const kSelectedRuns = new RegExp(process.env.RUNS ?? '');

// Chromium heeds only the last such list, so this repeats what Playwright needs of its own.
const kDisabledFeatures = [
  // Two hidden pages for the address bar of each window: they cost more than the page under test.
  'WebUIOmniboxPopup,WebUIOmniboxAimPopup',
  'AvoidUnnecessaryBeforeUnloadCheckSync,BoundaryEventDispatchTracksNodeRemoval,DestroyProfileOnBrowserClose',
  'DialMediaRouteProvider,GlobalMediaControls,HttpsUpgrades,LensOverlay,MediaRouter,OptimizationHints',
  'PaintHolding,RenderDocument,ThirdPartyStoragePartitioning,Translate',
];

export async function open() {
  const browser = await chromium.launch({
    executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium',
    args: [
      '--no-sandbox',
      '--disable-gpu',
      '--force-color-profile=srgb',
      '--hide-scrollbars',
      `--disable-features=${kDisabledFeatures.join()}`,
    ],
  });
  return browser;
}

const asked = new WeakMap(); // page -> requests of the inspector's that are not answered yet; the live stream never is
const unloaded = new WeakSet(); // pages that have not loaded the inspector in this run
const fully = new WeakMap(); // page -> whether axe looks for everything, or only at colours

/** A page that notes what goes wrong in `problems`. `allowed` are statuses that the test itself provokes. */
export async function newPage(browser, { size = kDesktop, theme = 'light', allowed = [] } = {}) {
  const context = await browser.newContext({
    viewport: size,
    colorScheme: theme,
    deviceScaleFactor: size === kPhone ? 2 : 1,
    bypassCSP: false,
  });
  const page = await context.newPage();
  const problems = [];
  const expected = { statuses: allowed };
  unloaded.add(page);
  page.on('domcontentloaded', () => unloaded.delete(page));
  const open = new Set();
  asked.set(page, open);
  // Whatever axe asks but for colours is the same in both themes.
  fully.set(page, theme === 'light');
  page.on('pageerror', (error) => problems.push(`error: ${error.message}`));
  page.on('console', (message) => {
    if (message.type() !== 'error' && message.type() !== 'warning') return;
    if (expected.statuses.some((status) => message.text().includes(`status of ${status}`))) return;
    if (expected.restarts && /Failed to load resource: net::ERR_/.test(message.text())) return;
    problems.push(`console: ${message.text()}`);
  });
  page.on('request', (request) => {
    if (!request.url().startsWith('http://127.0.0.1') && !request.url().startsWith('http://localhost'))
      problems.push(`asks another host: ${request.url()}`);
    if (/\/(api|assets)\//.test(request.url()) && !request.url().includes('/api/v1/events')) open.add(request);
  });
  page.on('requestfinished', (request) => open.delete(request));
  page.on('requestfailed', (request) => open.delete(request));
  return { page, context, problems, expected };
}

/** Makes a used page as good as a new one. That is much cheaper: it keeps the renderer, and the code that it has compiled. */
async function resetPage({ page, problems }, base) {
  await page.unrouteAll({ behavior: 'ignoreErrors' });
  await page.goto(`${base}/live`); // plain text of the same origin
  await page.evaluate(() => [localStorage, sessionStorage].forEach((storage) => storage.clear()));
  await page.mouse.move(0, 0);
  unloaded.add(page);
  asked.get(page).clear();
  timings.delete(page);
  problems.length = 0;
}

const sessions = new WeakMap(); // page -> its DevTools session

/** Unlike page.evaluate(), this lets V8 reuse the code that it compiled for the last page load. */
async function loadAxe(page) {
  if (!sessions.has(page)) sessions.set(page, await page.context().newCDPSession(page));
  await sessions.get(page).send('Runtime.evaluate', { expression: `${axeSource};0` });
}

/** What axe finds on the page as it is: one line each. The page's own policy allows no scripts from elsewhere, so it goes in as text. */
export async function axe(page) {
  const from = microseconds();
  if (!(await page.evaluate(() => globalThis.axe !== undefined))) await loadAxe(page);
  const found = await page.evaluate(async (all) => {
    const only = all ? {} : { runOnly: ['color-contrast'] };
    // The rest of the result is large, and slow to copy out of the page.
    return (await globalThis.axe.run(document, { resultTypes: ['violations'], ...only })).violations;
  }, fully.get(page));
  timings.get(page)?.ofAxe.push({ from, to: microseconds() });
  return found.flatMap((each) =>
    each.nodes.map((node) => {
      const why = (node.failureSummary ?? '').split('\n').slice(1, 2).join('').trim();
      return `axe ${each.id} (${each.impact}): ${node.target.join(' ')}: ${why}`;
    }),
  );
}

// One trace for each page, read when the page is done with: starting and stopping one takes longer than most of what is timed.
const timings = new WeakMap(); // page -> { timed, ofAxe }, both lists of { from, to }
// The monotonic clock, which is the trace's too.
const microseconds = () => Number(process.hrtime.bigint() / 1000n);

/** Does `body`, and notes it for longTasks(). */
async function timed(page, what, body) {
  if (!timings.has(page)) {
    // Without '-*' all of Chromium's usual categories are traced too, which costs more than the tests.
    await page
      .context()
      .browser()
      .startTracing(page, { categories: ['-*', 'disabled-by-default-devtools.timeline'] });
    timings.set(page, { timed: [], ofAxe: [] });
  }
  const from = microseconds();
  await body();
  timings.get(page).timed.push({ what, from, to: microseconds() });
}

/**
 * For each thing that was timed, the tasks of the page's main thread that took more than 100 ms of processor time meanwhile.
 * Processor time, not the clock's: other work on the machine must not fail a test. What axe does is left out.
 */
async function longTasks(page) {
  if (!timings.has(page)) return [];
  const { traceEvents } = JSON.parse((await page.context().browser().stopTracing()).toString('utf8'));
  const main = new Set(
    traceEvents
      .filter((each) => each.name === 'thread_name' && each.args.name === 'CrRendererMain')
      .map((each) => `${each.pid} ${each.tid}`),
  );
  const tasks = traceEvents.filter(
    (each) => each.name === 'RunTask' && each.tdur !== undefined && main.has(`${each.pid} ${each.tid}`),
  );
  const within = (task, { from, to }) => task.ts >= from && task.ts <= to;
  return timings.get(page).timed.map((span) => {
    const own = tasks.filter((task) => within(task, span));
    if (own.length === 0)
      throw new Error(`the trace has no tasks of "${span.what}": this Chromium names or times them otherwise`);
    const ofPage = own.filter((task) => !timings.get(page).ofAxe.some((one) => within(task, one)));
    return { what: span.what, long: ofPage.map((task) => Math.round(task.tdur / 1000)).filter((ms) => ms > 100) };
  });
}

/** Until what was asked for has arrived and is drawn: twice in a row nothing is on its way. Not networkidle: the live stream never ends. */
export async function settle(page) {
  await page.waitForLoadState('load');
  const deadline = Date.now() + 20_000;
  for (let still = 0; still < 2 && Date.now() < deadline;) {
    const made = await page.evaluate(async () => {
      await new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)));
      return document.body.ariaBusy === 'false';
    });
    still = made && asked.get(page).size === 0 ? still + 1 : 0;
  }
}

/** Goes to another view as the back button does, without loading the page (and axe) again. The first visit loads it. */
export async function visit(page, address) {
  if (unloaded.has(page)) await page.goto(address);
  else
    await page.evaluate((to) => {
      history.pushState(null, '', to);
      dispatchEvent(new PopStateEvent('popstate'));
    }, address);
}

/** Until `holds` gives something true; false after a minute. For what comes a moment later than what causes it. */
export async function comes(holds, seconds = 60) {
  const deadline = Date.now() + seconds * 1000;
  for (;;) {
    const value = await holds();
    if (value) return value;
    if (Date.now() > deadline) return value;
    await new Promise((done) => setTimeout(done, 50));
  }
}

/** A script's counters, its browser, and how it ends: `run` opens a page for `body`, `look` asks axe, `quick` measures tasks. */
export async function script(name) {
  const base = (process.argv[2] ?? 'http://127.0.0.1:5173').replace(/\/$/, '');
  const browser = await open();
  const failures = [];
  const tabs = new Map(); // window width -> the page that all runs of this width share
  let checks = 0;
  const began = Date.now();
  let slowest = { ms: 0, path: '' };

  const fail = (what) => {
    failures.push(what);
    console.log(what);
  };
  const expect = (what, ok, more = '') => {
    checks += 1;
    if (!ok) fail(more === '' ? what : `${what}: ${more}`);
  };
  const look = async (page, what) => {
    const found = await axe(page);
    expect(`${what}: axe finds nothing`, found.length === 0, found.join('; '));
    const wide = await page.evaluate(() => document.documentElement.scrollWidth - document.documentElement.clientWidth);
    expect(`${what} is no wider than the window`, wide <= 0, `${wide} px`);
  };
  return {
    base,
    fail,
    expect,
    /** The same for what comes a moment later. */
    async soon(what, holds, more = '') {
      expect(what, await comes(holds), more);
    },
    async ask(path) {
      const response = await fetch(base + path);
      return response.ok ? response.json() : null;
    },
    /** Calls an action that must succeed. `path` is below /api/v1. */
    async post(path, body) {
      const headers = { 'Content-Type': 'application/json' };
      const response = await fetch(`${base}/api/v1${path}`, { method: 'POST', headers, body: JSON.stringify(body) });
      if (!response.ok) fail(`POST ${path}: ${await response.text()}`);
    },
    async run(what, options, body) {
      const start = Date.now();
      const { size = kDesktop, theme = 'light', allowed = [], restarts = false } = options;
      if (!kSelectedRuns.test(what)) return;
      if (!tabs.has(size.width)) tabs.set(size.width, await newPage(browser, options));
      const { page, context, problems, expected } = tabs.get(size.width);
      expected.statuses = allowed;
      expected.restarts = restarts; // The run stops the inspector, so connections may fail.
      fully.set(page, theme === 'light');
      // Animations are drawn in software, which costs more than the checks. The long run keeps them.
      await page.emulateMedia({ colorScheme: theme, reducedMotion: kIsLong ? 'no-preference' : 'reduce' });
      await page.setViewportSize(size);
      page.setDefaultTimeout(60_000);
      try {
        await body(page, context);
      } catch (error) {
        fail(`${what}: ${error.message.split('\n').slice(0, 3).join(' ')}`);
      }
      // The limit depends on the processor's speed, so only the long run judges it.
      for (const { what: part, long } of await longTasks(page))
        if (kIsLong) expect(`${part} has no task over 100 ms`, long.length === 0, `${long.join(', ')} ms`);
      for (const problem of problems) fail(`${what}: ${problem}`);
      // A page that stayed open would go on drawing live numbers.
      await resetPage(tabs.get(size.width), base);
      if (process.env.TIMES) console.log(`${what}: ${((Date.now() - start) / 1000).toFixed(1)} s`);
    },
    look,
    /** Looks at the page as it is in the light, dark and phone layouts. With PICTURES=DIR, it saves a picture of each. */
    async lookEverywhere(page, what) {
      for (const [shape, colorScheme, size] of [
        ['phone', 'light', kPhone],
        ['dark', 'dark', kDesktop],
        ['light', 'light', kDesktop],
      ]) {
        await page.setViewportSize(size);
        await page.emulateMedia({ colorScheme });
        fully.set(page, colorScheme === 'light');
        await settle(page);
        await look(page, `${what}, ${shape}`);
        if (process.env.PICTURES) await page.screenshot({ path: `${process.env.PICTURES}/${what}-${shape}.png` });
      }
    },
    async quick(page, what, body) {
      // What a task takes is the same in both themes.
      if (!fully.get(page)) return body();
      await timed(page, what, body);
    },
    /** Opens an address and waits for `selector`, without a long task. How long that took is told at the end, and not judged. */
    async opens(page, path, selector) {
      await timed(page, path, async () => {
        const start = Date.now();
        await page.goto(base + path);
        await page.locator(selector).first().waitFor();
        if (Date.now() - start > slowest.ms) slowest = { ms: Date.now() - start, path };
        if (process.env.TIMES) console.log(`${path}: ${Date.now() - start} ms`);
        await settle(page);
      });
      expect(`${path} tells of no failure`, (await page.getByRole('alert').count()) === 0);
    },
    async end() {
      await browser.close();
      if (tabs.size === 0) fail(`no run matches ${kSelectedRuns}`);
      const seconds = Math.round((Date.now() - began) / 1000);
      const opened = slowest.ms === 0 ? '' : `; slowest to open: ${slowest.path}, ${slowest.ms} ms`;
      console.log(`${name}: ${checks} checks, ${failures.length} failures, ${seconds} s${opened}`);
      process.exit(failures.length === 0 ? 0 : 1);
    },
  };
}
