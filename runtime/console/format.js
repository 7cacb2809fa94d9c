// SPDX-License-Identifier: BSD-3-Clause
// Numbers and times as the page shows them.

const formats = [0, 1, 2].map(
  digits => new Intl.NumberFormat("en", {minimumFractionDigits: digits, maximumFractionDigits: digits}),
);
const two = n => String(n).padStart(2, "0");

/** "1,204"; "–" for what is not known. */
export const number = (value, digits = 0) => (Number.isFinite(value) ? formats[digits].format(value) : "–");

/** Milliseconds with as many digits as say something: "0.24", "4.9", "312". */
export const millis = value => number(value, value < 1 ? 2 : value < 100 ? 1 : 0);

/** Nodes report 0 for a second without requests. */
export const latency = value => millis(value || NaN);

/** "71 MiB" */
export function bytes(value) {
  if (!Number.isFinite(value)) return "–";
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, value)) / 10));
  const scaled = value / 1024 ** power;
  return number(scaled, power > 0 && scaled < 10 ? 1 : 0) + " " + ["B", "KiB", "MiB", "GiB", "TiB"][power];
}

/** How long: "12 s", "1 min 12 s", "3 h 5 min", "2 d 4 h". */
export function duration(ms) {
  const s = Math.max(ms > 0 ? 1 : 0, Math.round(ms / 1000));
  const parts = (big, small, [a, b]) => `${big} ${a}` + (small ? ` ${small} ${b}` : "");
  if (s < 60) return `${s} s`;
  if (s < 3600) return parts(Math.floor(s / 60), s % 60, ["min", "s"]);
  if (s < 86400) return parts(Math.floor(s / 3600), Math.floor((s % 3600) / 60), ["h", "min"]);
  return parts(Math.floor(s / 86400), Math.floor((s % 86400) / 3600), ["d", "h"]);
}

/** The reader's own clock: "13:02:11", and with the day where that was not today: "19 Dec 13:02". */
export function clock(ms, now = Date.now()) {
  const at = new Date(ms);
  const time = `${two(at.getHours())}:${two(at.getMinutes())}`;
  if (at.toDateString() === new Date(now).toDateString()) return `${time}:${two(at.getSeconds())}`;
  return `${at.getDate()} ${at.toLocaleString("en", {month: "short"})} ${time}`;
}

/** "n1, n2 and n3" */
export const listed = names =>
  names.length < 2 ? names.join("") : names.slice(0, -1).join(", ") + " and " + names.at(-1);

export const cut = (text, most) => (text.length > most ? text.slice(0, most) + "…" : text);

export const plural = (count, one, many = one + "s") => `${number(count)} ${count === 1 ? one : many}`;

export const sentence = text => text.charAt(0).toUpperCase() + text.slice(1) + (/[.!?]$/.test(text) ? "" : ".");
