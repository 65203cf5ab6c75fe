// The console of a large cluster. tools/bench/console runs it: node bench.js SECRET-FILE COMMAND-OF-THE-STAND-IN...

import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { maybeShoot, start, startBrowser, startConsole } from "./harness.js";

const WATCH_S = 20;
const [secret, ...command] = process.argv.slice(2);
const cluster = start(...command, secret);
const server = startConsole(`--master=${await cluster.line()}`, `--secret-file=${secret}`, "--allow-changes");
const link = await server.line();
const browser = await startBrowser();
const context = await browser.newContext();
context.setDefaultTimeout(120_000);

async function open(url, selector) {
  const page = await context.newPage();
  const beganMs = performance.now();
  await page.goto(new URL(url, link).href, { waitUntil: "commit" });
  await page.waitForFunction((wanted) => document.querySelector(wanted), selector);
  return { page, ms: Math.round(performance.now() - beganMs) };
}

async function watch(label) {
  const requests = () => {
    cluster.input.write("\n");
    return cluster.line();
  };
  const before = await requests();
  await sleep(WATCH_S * 1000);
  console.log(`requests to the master in ${WATCH_S} s, ${label}: ${(await requests()) - before}`);
}

const first = await open(link, ".disk");
await watch("one tab");
const times = [];
for (let i = 0; i < 5; i++) times.push((await open("#overview", ".disk")).ms);
console.log(`first screen in a new tab, ms: ${times.sort((a, b) => a - b).join(" ")}`);
for (const url of ["#locks", "#locks", "#volumes", "#volumes"]) await open(url, "section");
await watch("ten tabs");
console.log(`peak memory, MiB: ${readFileSync(`/proc/${server.pid}/status`, "utf8").match(/VmHWM:\s*(\d+)/)[1] >> 10}`);
await maybeShoot(first.page, "large");
await maybeShoot(context.pages().at(-1), "large-volumes");
await browser.close();
server.input.end();
cluster.input.end();
