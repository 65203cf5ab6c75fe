// Starts consoles and Chromium, for the browser test and the benchmark.

import { execFileSync, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { chromium } from "playwright-core";

export const LAUNCHER = fileURLToPath(new URL("../../../../lockstep", import.meta.url));

/** Starts a program that ends with its input, and so with this process. */
export function start(program, ...words) {
  const child = spawn(program, words, { stdio: ["pipe", "pipe", "inherit"] });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const line = async () => (await lines.next()).value ?? Promise.reject(new Error(`${program} has ended`));
  return { pid: child.pid, input: child.stdin, line };
}

export const startConsole = (...options) => start(LAUNCHER, "console", "--stop-with-stdin", ...options);

export const startBrowser = () =>
  chromium.launch({
    executablePath: process.env.CHROMIUM ?? execFileSync("sh", ["-c", "command -v chromium"]).toString().trim(),
    args: [
      "--disable-gpu",
      "--disable-quic",
      "--disable-background-networking",
      "--disable-component-update",
      "--disable-sync",
      "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
    ],
  });

/** With SCREENSHOTS=DIR, saves the page there: light, dark, and on a phone. */
export async function maybeShoot(page, name) {
  if (!process.env.SCREENSHOTS) return;
  for (const [kind, colorScheme, width] of [
    ["phone", "light", 390],
    ["dark", "dark", 1200],
    ["light", "light", 1200],
  ]) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: 600 });
    await page.screenshot({ path: `${process.env.SCREENSHOTS}/${name}-${kind}.png`, fullPage: true, caret: "initial" });
  }
}
