// SPDX-License-Identifier: BSD-3-Clause
// Uses a page as people do, and waits for what it shows.
import {readFileSync} from "node:fs";
import {createRequire} from "node:module";
import {password} from "./clusters.mjs";

// Not `import`: that does not look into NODE_PATH, where run.sh has put the packages.
const axe = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
const fullRun = process.env.QUORATE_FULL === "1";
const picture = process.env.QUORATE_CONSOLE_PICTURE;
export const desktop = {width: 1440, height: 1000};
const phone = {width: 390, height: 844};

export function expect(holds, otherwise) {
  if (!holds) throw new Error(otherwise);
}

function waitingTools(page) {
  /** Waits until this is true in the page. */
  async function until(what, seconds, holds, ...values) {
    const found = await page.waitForFunction(holds, {timeout: seconds * 1000, polling: 50}, ...values).catch(() => null);
    if (found) return;
    const shown = await page.evaluate(() =>
      ["dialog[open]", "#notice", "body"].map(part => document.querySelector(part)?.textContent.slice(0, 600) ?? "").join(" "),
    );
    throw new Error(`${what} did not come within ${seconds} s; the page shows: ${shown.replace(/\s+/g, " ")}`);
  }
  const contains = (selector, text) => [...document.querySelectorAll(selector)].some(e => e.textContent.includes(text));
  const untilSeen = (seconds, selector, text = "") =>
    until(`${selector} ${text && `with “${text}”`}`, seconds, contains, selector, text);
  return {
    until,
    untilSeen,
    has: (selector, text = "") => page.evaluate(contains, selector, text),
    untilGone: (seconds, selector) => until(`the end of ${selector}`, seconds, s => !document.querySelector(s), selector),
    untilState: (seconds, node, state) => untilSeen(seconds, `tr[data-node=${node}][data-state="${state}"]`),
  };
}

function inputTools(page, {until, untilSeen}) {
  function clickIfThere(name, within) {
    const target = [...document.querySelectorAll(`:is(${within}) :is(button, a)`)].find(
      e => (e.getAttribute("aria-label") ?? e.textContent).trim() === name && !e.matches(":disabled, dialog:not([open]) *"),
    );
    target?.click();
    return Boolean(target);
  }
  async function fill(selector, text) {
    await untilSeen(30, selector);
    await page.$eval(selector, field => Object.assign(field, {value: ""}));
    await page.type(selector, text);
  }
  return {
    fill,
    show: view => page.evaluate(hash => location.assign(`#${hash}`), view),
    /** Presses the button or link with this name, as soon as there is one within the selector. */
    press: (name, within = "body") => until(`the button “${name}” in ${within}`, 30, clickIfThere, name, within),
    async logIn(secret = password, name = "alice") {
      await untilSeen(30, ".login button.main:enabled");
      await fill(".login input[name=user]", name);
      await fill(".login input[name=password]", secret);
      await page.keyboard.press("Enter");
    },
    /** Loads a view of the cluster's first node anew, with a token of this user. */
    async enter(cluster, user = "alice", view = "") {
      const {token, number} = await cluster.ask("POST", "/access/login", {user, password});
      await page.goto(`${cluster.url}/console/console.css`);
      await page.evaluate(login => sessionStorage.setItem("quorate-login", JSON.stringify(login)), {token, number});
      await page.goto(`${cluster.url}/console/#${view}`);
      await untilSeen(30, ".top nav [aria-current]");
    },
  };
}

function inspectionTools(page) {
  return {
    async noFaults(where) {
      if (!(await page.evaluate(() => "axe" in globalThis))) await page.evaluate(axe);
      for (const scheme of ["dark", "light"]) {
        await page.emulateMediaFeatures([{name: "prefers-color-scheme", value: scheme}]);
        // The scheme changes only colors, so the default run does not repeat the other rules.
        const rules = scheme === "dark" && !fullRun ? {runOnly: ["color-contrast", "link-in-text-block"]} : {};
        const found = await page.evaluate(r => globalThis.axe.run(document, {resultTypes: ["violations"], ...r}), rules);
        const faults = found.violations
          .filter(({impact}) => ["serious", "critical"].includes(impact))
          .map(({help, nodes}) => `${help}: ${nodes.slice(0, 3).map(node => node.target.join(" "))}`);
        expect(faults.length === 0, `${where}, ${scheme}: ${faults.join("; ")}`);
      }
    },
    async fitsPhone() {
      await page.setViewport(phone);
      // Charts follow their box one frame later.
      const fits = () => document.documentElement.scrollWidth <= innerWidth;
      const fitted = await page.waitForFunction(fits, {timeout: 10_000}).catch(() => null);
      await page.setViewport(desktop);
      expect(fitted, `${page.url().slice(0, 200)} is wider than a phone`);
    },
    async snap(name) {
      if (!picture) return;
      for (const viewport of [phone, desktop]) {
        await page.setViewport(viewport);
        await page.screenshot({path: picture.replace(/(\.png)?$/, `-${name}-${viewport.width}.png`), fullPage: true});
      }
    },
  };
}

export function pageTools(page) {
  const waits = waitingTools(page);
  return {page, expect, picture, ...waits, ...inputTools(page, waits), ...inspectionTools(page)};
}
