// An operator's day at the console of a real quickstart. ConsoleIT runs it.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, rmSync, unlinkSync, writeFileSync } from "node:fs";
import { stripVTControlCharacters } from "node:util";
import axe from "axe-core";
import { LAUNCHER, maybeShoot, start, startBrowser, startConsole } from "./harness.js";

const [directory, mount, masterPid, storagePid, whole] = process.argv.slice(2);
const inSoak = (...steps) => (whole === "true" ? steps : []);
const cluster = `--dir=${directory}`;
const server = startConsole(cluster, "--allow-changes");
const link = await server.line();
const browser = await startBrowser();
const page = await browser.newPage();
const complaints = [];
page.setDefaultTimeout(90_000);
page.on("pageerror", (error) => complaints.push(error));
page.on("console", (message) => /Security Policy|Trusted/.test(message.text()) && complaints.push(message.text()));

function lockstep(words, exitCode = 0) {
  const { status, stdout, stderr } = spawnSync(LAUNCHER, [...words, cluster], { encoding: "utf8" });
  assert.equal(status, exitCode, stdout + stderr);
  return stdout;
}

const kill = (pid) => process.kill(Number(pid), "SIGKILL");
const appears = (selector, hasText) => page.locator(selector, { hasText }).first().waitFor();
const disappears = (selector, hasText) => page.locator(selector, { hasText }).first().waitFor({ state: "detached" });

// All by keyboard.
const press = (name) => page.getByRole("button", { name, exact: true }).press("Enter");
const follow = (name) => leaveBy(page.getByRole("link", { name, exact: true }));

/** The old page stays until the figures of the new one arrive. A key that is meant for the new one would be lost on it. */
async function leaveBy(links) {
  const old = await page.locator("main").elementHandle();
  await links.first().press("Enter");
  await page.waitForFunction((main) => !main.isConnected, old);
}

async function submit(fields) {
  for (const [name, text] of Object.entries(fields)) await page.fill(`dialog [name=${name}]`, text);
  await page.press("dialog .primary", "Enter");
}

async function act(name, fields = {}) {
  await press(name);
  await submit(fields);
  await disappears("dialog");
}

/** Has axe judge a copy of the page, which new figures cannot change meanwhile. */
async function inspect(name, colorScheme = "light") {
  await page.emulateMedia({ colorScheme });
  if (await page.evaluate("!window.axe")) await page.evaluate(axe.source);
  const found = await page.evaluate(async () => {
    const live = document.getElementById("app");
    const still = live.cloneNode(true);
    still.removeAttribute("id");
    live.after(still);
    live.hidden = true;
    const { violations } = await window.axe.run(
      { exclude: ["#app", "#notice"] },
      { preload: false, resultTypes: ["violations"] },
    );
    still.remove();
    live.hidden = false;
    return violations;
  });
  const serious = found.filter(({ impact }) => impact === "serious" || impact === "critical");
  assert.deepEqual(
    serious.flatMap(({ nodes }) => nodes.map((node) => `${name}: ${node.html} ${node.failureSummary}`)),
    [],
  );
  await maybeShoot(page, name);
}

const ask = (base, method, path, secret) =>
  fetch(new URL(`api/${path}`, base), { method, headers: { Authorization: `Bearer ${secret}` } });
const redeem = (base) => ask(base, "POST", "token", base.split("#key=")[1]);

async function linkWorksOnce() {
  await page.goto(link.split("#")[0]);
  await appears("h1", "not signed in");
  await maybeShoot(page, "signed-out");
  await page.goto(link);
  await appears("h1", "has all its replicas");
  await appears(".spare", /0 machines0 disks0 masters/);
  assert.equal((await redeem(link)).status, 401);
  await inspect("well");
}

async function changesNeedFlagAndToken() {
  const reader = startConsole(cluster);
  const other = await reader.line();
  const token = await (await redeem(other)).json();
  for (const action of [
    "create-volume",
    "create-snapshot",
    "set-quota",
    "scrub",
    "drain",
    "cancel-drain",
    "pause-repairs",
    "resume-repairs",
  ]) {
    assert.equal((await ask(other, "POST", action, token)).status, 403, action);
    assert.equal((await ask(link, "POST", action, token)).status, 401, action);
  }
  assert.equal((await ask(other, "GET", "overview", token)).status, 200);
  assert.equal((await ask(other, "GET", "overview", "")).status, 401);
  reader.input.end();
}

async function killedDaemonAppearsHealsAndDisappears() {
  kill(storagePid);
  // At the rate that ConsoleIT has set, the heal lasts for half a minute.
  for (let i = 0; i < 32; i++) writeFileSync(`${mount}/${i}`, randomBytes(1 << 20));
  await appears("h1", "replicas are missing in volume demo");
  await appears(".spare", "0 disks");
  await appears(".finding", "storage-2 is dead");
  await appears(".heading", /room for [1-9].* of files with 2 replicas/);
  await inspect("dead", "dark");
  lockstep(["quickstart", `--mount=${mount}`]);
  await appears("li", /Healing storage-2\d+ of \d+ files · about .* left/);
  await maybeShoot(page, "healing");
  lockstep(["heal", "rate", "1GiB"]);
  await appears("h1", "has all its replicas");
  await disappears(".finding", /^storage-2/);
  for (let i = 1; i < 32; i++) rmSync(`${mount}/${i}`);
}

async function disksAndMachinesHavePages() {
  await appears(".heading", /room for [1-9].* of files with 3 replicas/);
  await appears("[aria-label=Precautions]", /demo has no snapshot or backup/);
  await inspect("precautions");
  await follow("storage-2");
  await appears(".heading", `${directory}/storage-2`);
  await appears("tr", /democlean/);
  await appears(".tiles", /Flush latency[\d.,]+ ms/);
  await inspect("disk");
  await follow("127.0.0.1");
  await appears("tr", `storage-3clean${directory}/storage-3`);
  await appears(".tiles", /Address127.0.0.1Version\d+\.\d+/);
  await inspect("machine");
  await follow("storage-3");
  await follow("demo");
  await appears(".tiles", "Writes need2 replicas");
}

async function waitingLockAppearsAndItsNameStaysText() {
  const name = "<img src=x onerror=alert(1)>\n\u202e&amp;";
  const holder = start("flock", `${mount}/${name}`, "-c", "echo held; cat");
  await holder.line();
  const waiter = start("flock", `${mount}/${name}`, "true");
  await follow("Locks");
  await appears(".waiter", `Process ${waiter.pid} waits for process ${holder.pid}`);
  await appears("h3", "<img src=x onerror=alert(1)>\\x0a\\xe2\\x80\\xae&amp;");
  assert.equal(await page.locator("main img").count(), 0);
  await inspect("locks");
  holder.input.end();
  await disappears(".locked");
}

async function busyFileAppearsAndItsNameStaysText() {
  const path = `${mount}/<img src=x onerror=alert(1)>\n&amp;`;
  const writer = setInterval(() => writeFileSync(path, "busy"), 300).unref();
  await follow("Files");
  await appears("[aria-label=Busiest] tr", "/<img src=x onerror=alert(1)>\\x0a&amp;");
  await appears("[aria-label=Busiest] tr", mount);
  clearInterval(writer);
  assert.equal(await page.locator("main img").count(), 0);
  await inspect("files");
}

async function pictureDescendsAndItsNamesStayText() {
  const odd = Buffer.concat([Buffer.from(`${mount}/<img src=x onerror=alert(1)>\n#%`), Buffer.from([0xff])]);
  const shown = "<img src=x onerror=alert(1)>\\x0a#%\\xff";
  const below = (path) => Buffer.concat([odd, Buffer.from(path)]);
  mkdirSync(below("/runs"), { recursive: true });
  writeFileSync(below("/runs/large"), randomBytes(3 << 20), { flush: true });
  writeFileSync(below("/small"), randomBytes(1 << 20), { flush: true });
  // The master learns of each change a moment later.
  const surveyedBytes = () => JSON.parse(lockstep(["du", `demo/${shown}`, "--now", "--output=json"])).total.bytes;
  while (surveyedBytes() < 4 << 20);
  await follow("Volumes");
  await follow("demo");
  await follow("What fills it");
  await appears(".areas a", `${shown}/4 MiB`);
  await appears("[aria-label=Users] tr", "MiB");
  await inspect("space");
  await leaveBy(page.locator(".areas a"));
  await appears("h1", `demo / ${shown}`);
  await appears(".areas div", "small1 MiB");
  await appears("[aria-label='Largest files'] tr", `demo/${shown}/runs/large3 MiB`);
  assert.equal(await page.locator("main img").count(), 0);
  await inspect("space-below", "dark");
  await follow("demo");
  await appears(".areas a", shown);
  for (const file of ["/runs/large", "/small"]) unlinkSync(below(file));
  while (surveyedBytes() >= 1 << 20);
  await press("Survey again");
  await disappears(".areas a", shown);
}

async function volumesChange() {
  await follow("Volumes");
  await press("Create volume");
  await submit({ volume: "<b>" });
  await appears("[role=alert]", 'volume name "<b>": expected');
  await inspect("dialog");
  await submit({ volume: "photos" });
  await disappears("dialog");
  await appears("tr", /photoscomplete3 of 3/);
  await appears("canvas");
  await inspect("volumes", "dark");

  await follow("demo");
  writeFileSync(`${mount}/kept`, randomBytes(1 << 20), { flush: true });
  await act("Create snapshot of demo", { name: "monday" });
  assert.ok(existsSync(`${mount}/.snapshots/monday/kept`));
  await act("Set quota of demo", { space: "200MiB", files: "1000" });
  await appears(".tiles", /of 200 MiB.*of 1,000/);
  const beforeMs = Date.now();
  await act("Scrub demo");
  await page.waitForResponse(
    async (response) => (await response.json().catch(() => ({}))).page?.volume?.scrubbedMs >= beforeMs,
  );
  await press("Delete snapshot monday");
  await appears("dialog code", "lockstep snapshot delete demo monday --dir");
  await maybeShoot(page, "command");
  await page.keyboard.press("Escape");
  await inspect("volume");
}

async function repairsPause() {
  await follow("Overview");
  await act("Pause repairs");
  await appears(".badge", "paused");
  await act("Resume repairs");
  await disappears(".badge", "paused");
}

async function eventsNameTheOperatorAndStayText() {
  const name = "<img src=x onerror=alert(1)>&amp;";
  await follow("Volumes");
  await follow("demo");
  await act("Create snapshot of demo", { name });
  await follow("Events");
  await appears(".events li", `create snapshot demo '${name}'`);
  await appears(".events li", /set repair: pausedby \S+@\S+ \(console, from .*127.0.0.1/);
  assert.equal(await page.locator("main img").count(), 0);
  await inspect("events");
  await follow("Overview");
}

async function diskDrainsToAnAddedOne() {
  mkdirSync(`${directory}/disk`);
  lockstep(["storage", "add", `${directory}/disk`]);
  await appears(".disk", /storage-4clean/);
  await act("Drain storage-1");
  await appears(".disk", /storage-1drained.* 0 replicas/);
  await act("End the drain of storage-1");
  await appears(".disk", /storage-1clean/);
}

async function figuresTurnGreyWithoutMasterOrConsole() {
  kill(masterPid);
  await appears("h1", "No master");
  await appears(".stale", "storage-3");
  await appears(".age", /\d+ s old/);
  const { why, next } = JSON.parse(lockstep(["doctor", "--output=json"], 1)).find((row) => row.about === "master");
  await appears(".finding", `master is deadWhy${why}Next${next}`);
  await inspect("no-master");
  server.input.end();
  await appears("h1", "The console does not answer");
}

async function take(step) {
  try {
    await step();
    assert.deepEqual(complaints, []);
    console.log(`${Math.round(process.uptime())} s: ${step.name}`);
  } catch (error) {
    console.log("The page says:", await page.innerText("body"), complaints);
    // ConsoleIT begins its failure with the last line.
    console.log(`${step.name}: ${stripVTControlCharacters(error.message).replace(/\s+/g, " ")}`);
    throw error;
  }
}

try {
  for (const step of [
    linkWorksOnce,
    changesNeedFlagAndToken,
    ...inSoak(killedDaemonAppearsHealsAndDisappears, disksAndMachinesHavePages),
    waitingLockAppearsAndItsNameStaysText,
    ...inSoak(busyFileAppearsAndItsNameStaysText, pictureDescendsAndItsNamesStayText),
    volumesChange,
    repairsPause,
    ...inSoak(eventsNameTheOperatorAndStayText, diskDrainsToAnAddedOne),
    figuresTurnGreyWithoutMasterOrConsole,
  ])
    await take(step);
} finally {
  await browser.close();
}
