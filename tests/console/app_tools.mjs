// SPDX-License-Identifier: BSD-3-Clause
// What the tests of workflows, actors and entities share: a node with the shop program, and the steps of their dialogs.

/** Starts nodes with the program of tests/scenarios/actor_node/shop.hpp. Each shard has one replica. */
export const startShop = ({startCluster}, names = ["trips"], size = 1) =>
  startCluster({
    size,
    program: "tests/scenarios/actor_node/actor_node",
    environment: {SHOP: "1"},
    keyspaces: Object.fromEntries(names.map(name => [name, {shards: 2 * size, replicas: 1, machine: "services"}])),
  });

export function appTools({page, check, expect, until, untilSeen, untilGone, press, refusing, requests}) {
  const seen = (selector, text) => untilSeen(30, selector, text);
  const texts = selector => page.$$eval(selector, all => all.map(one => one.textContent.trim()));
  /** The input of the open dialog with this name, or with this path in a form from a schema. */
  const input = name => `dialog[open] :is([aria-label="${name}"], [name="${name}"]):not([type=hidden])`;

  async function type(fields) {
    for (const [name, text] of Object.entries(fields)) {
      await seen(input(name));
      await page.focus(input(name));
      await page.$eval(input(name), field => field.select());
      await (text === "" ? page.keyboard.press("Backspace") : page.keyboard.sendCharacter(`${text}`));
    }
  }
  async function submit(fields = {}) {
    await type(fields);
    await page.locator("dialog[open] footer button:not([type=button])").click();
  }
  /** Leaves no dialog, draft or notice behind. */
  const closeDialogs = () =>
    until("the end of all dialogs", 30, () => {
      const ends = ["Give up", "Stop", "Cancel", "Close", "Dismiss"];
      [...document.querySelectorAll("dialog[open] footer button, #notice button")]
        .find(one => ends.includes(one.textContent))
        ?.click();
      return !document.querySelector("dialog");
    });
  return {
    seen,
    texts,
    input,
    type,
    submit,
    closeDialogs,
    /** Waits until the dialog has closed with this notice. */
    async done(notice) {
      await untilGone(30, "dialog[open]");
      await seen("#notice", notice);
    },
    async open(button, within = "main") {
      await press(button, within);
      await seen("dialog[open]");
    },
    async choose(name, value) {
      await seen(input(name));
      await page.select(input(name), value);
    },
    valueIn: name => seen(input(name)).then(() => page.$eval(input(name), field => field.value)),
    /** Waits until the elements have exactly these texts. */
    lists: (selector, expected) =>
      until(
        `${selector} with ${expected}`,
        30,
        (s, wanted) => `${[...document.querySelectorAll(s)].map(one => one.textContent.trim())}` === wanted,
        selector,
        `${expected}`,
      ),
    inView: selector =>
      until(
        `${selector} in view`,
        30,
        s => {
          const box = document.querySelector(s)?.getBoundingClientRect();
          return box && box.top >= 0 && box.bottom <= innerHeight;
        },
        selector,
      ),
    /** A check in which the node may refuse requests. If it fails, its dialog is not left in the way of the next one. */
    step: (what, how) => refusing(() => check(what, how).then(closeDialogs)),
    /** Runs the steps, and fails if the node has forbidden one of the page's requests meanwhile. */
    async unforbidden(steps) {
      const first = requests.length;
      await steps();
      const forbidden = requests.slice(first).filter(({status}) => status === 403);
      expect(forbidden.length === 0, `it has requested ${forbidden.map(({url}) => url)}`);
    },
    /** Until the page is loaded again, answers the requests whose path matches a pattern with [status, text]. */
    script: responses =>
      page.evaluate(all => {
        const usual = window.fetch;
        window.sent = [];
        window.fetch = async (path, options) => {
          const [, [status, text] = []] = Object.entries(all).find(([pattern]) => new RegExp(pattern).test(path)) ?? [];
          if (status && options.method !== "GET")
            window.sent.push(`${options.method} ${path} ${options.body ?? ""}`.trim());
          return status ? new Response(text, {status}) : usual(path, options);
        };
      }, responses),
  };
}
