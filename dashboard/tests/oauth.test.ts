// OAuth in a real browser, with a provider that nobody here wrote: `oauth2-mock-server`.

import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import { after, before, test } from "node:test";
import {
  type MutableRedirectUri,
  type MutableResponse,
  OAuth2Server,
  type TokenRequestIncomingMessage,
} from "oauth2-mock-server";
import type { Browser } from "playwright-core";
import { complaints, launch, textOf, visitor } from "./support/browser.ts";
import { checkAccess, checkWidth } from "./support/checks.ts";
import { Machine } from "./support/node.ts";
import { openIn } from "./support/world.ts";

const home = new Machine();
const provider = new OAuth2Server();
let browser: Browser;

/** The provider takes only this refresh token, and only once. */
let valid: unknown = null;
let accessToken: unknown = null;

before(async () => {
  browser = await launch();
  await Promise.all([home.up(), provider.issuer.keys.generate("ES256")]);
  await provider.start(0, "127.0.0.1");
  provider.service.on("beforeResponse", beStrict);
});

after(async () => {
  await browser.close();
  await home.remove();
  await provider.stop();
});

/** The mock checks a verifier if one comes. It takes any secret and any refresh token. */
function beStrict(response: MutableResponse, request: TokenRequestIncomingMessage): void {
  const form: Record<string, unknown> = { ...request.body };
  const isGranted = "code" in form ? "code_verifier" in form : form.refresh_token === valid;
  const isClient = request.headers.authorization === `Basic ${btoa("althing:open%2Bsesame")}`;
  if (!isGranted || !isClient || response.body === "") {
    response.statusCode = 400;
    response.body = { error: isClient ? "invalid_grant" : "invalid_client" };
    return;
  }
  // Each use of the credential must refresh.
  response.body.expires_in = 0;
  [valid, accessToken] = [response.body.refresh_token, response.body.access_token];
}

/** Runs the command, and opens its address. Gives the browser's last page and the command's words. */
async function connect(options: string[], input = ""): Promise<{ page: string; said: string }> {
  const running = home.begin("credentials", "connect", "work", "--wait", "2m", ...options);
  const ended = running.then(({ stdout }) => stdout, String);
  const { stdin, stdout } = running.child;
  assert.ok(stdin && stdout);
  stdin.end(input);
  for await (const line of createInterface({ input: stdout })) {
    if (!line.startsWith("http://")) continue;
    const page = await (await visitor(browser, "desktop")).newPage();
    await page.goto(line);
    const text = await textOf(page);
    await page.context().close();
    stdout.resume();
    return { page: text, said: await ended };
  }
  throw new Error(`the command has printed no address: ${await ended}`);
}

async function checkToken(): Promise<void> {
  const spent = valid;
  assert.equal((await home.printed("credentials", "get", "work")).trim(), accessToken);
  assert.notEqual(valid, spent, "the node has refreshed");
}

test("an account is connected, outlives a kill, is revoked, and is connected again", async () => {
  const at = `http://127.0.0.1:${provider.address().port}`;
  const options = `--auth-url ${at}/authorize --token-url ${at}/token --client-id althing
    --scope mail --for ${at} --user ada`.split(/\s+/);
  assert.match((await connect(options)).said, /invalid_client/);
  const first = await connect([...options, "--client-secret-file", "-"], "open+sesame\r\n");
  assert.match(first.page, /has connected the account work/);
  assert.match(first.said, /credential work: connected/);

  await checkToken();
  await home.kill();
  await home.up();
  await checkToken();

  const accounts = await openIn(await visitor(browser, "phone"), home, "#/accounts");
  const shown = accounts.getByRole("region", { name: "Credentials" });
  await shown.getByText("connected", { exact: true }).waitFor();

  valid = null;
  const command = "althing credentials connect work";
  await assert.rejects(home.printed("credentials", "get", "work"), new RegExp(command));
  const { events } = (await home.call("query:events.subscribe.v1", {
    topic: "credentials/reconnect",
    after: 0,
  })) as { events: { payload: { command: string } }[] };
  assert.deepEqual(
    events.map((event) => event.payload.command),
    [command],
  );
  await shown.getByText("needs reconnecting", { exact: true }).waitFor();
  await checkWidth(accounts, "#/accounts");
  await checkAccess(accounts, "#/accounts");
  const house = await openIn(await visitor(browser, "phone"), home);
  const message = house.getByText("The account work must be connected again");
  await message.waitFor();
  await house.locator('.needs a[href="#/accounts"]').waitFor();
  assert.match(await home.printed("status").catch((error) => error.stdout), new RegExp(command));

  provider.service.once("beforeAuthorizeRedirect", ({ url }: MutableRedirectUri) => {
    url.searchParams.delete("code");
    url.searchParams.set("error", "<b>access_denied</b>");
  });
  const refused = await connect([]);
  assert.match(refused.page, /has not connected.*<b>access_denied<\/b>/s);
  assert.match(await home.printed("credentials", "list"), /work +oauth .* reconnect: run/);

  // The command of the message is enough: the realm has the settings and the client's secret.
  assert.match((await connect([])).said, /credential work: connected/);
  await message.waitFor({ state: "detached" });
  await checkToken();
  assert.deepEqual(complaints, []);
});
