// Opens a link to an inspector that requires a token: node e2e/token.mjs BASE. The token is `secret-token`.
import { script } from './browser.mjs';

const { base, run, look, expect, soon, end } = await script('token');

await run('the token page', { allowed: [401] }, async (page) => {
  const enter = async (token) => {
    await page.getByLabel('Token', { exact: true }).fill(token);
    await page.getByRole('button', { name: 'Continue' }).click();
  };
  const link = `${base}/topics?search=a%26b`;
  // A full navigation, as from a bookmark.
  await page.goto('about:blank');
  await page.goto(link);
  await page.getByRole('heading', { name: 'This inspector requires a token' }).waitFor();
  expect('no token has been rejected yet', await page.getByText('That token is not correct.').isHidden());
  await enter('wrong');
  await page.getByText('That token is not correct.').waitFor();
  await look(page, 'the token page');
  await enter(' secret-token ');
  await page.getByRole('heading', { name: 'Topics', exact: true }).waitFor();
  await soon('the link keeps its parameters and loses the token', () => page.url() === link, page.url());
});

await end();
