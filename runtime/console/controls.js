// SPDX-License-Identifier: BSD-3-Clause
// The buttons, fields and tables that all tabs share.
import {html} from "./preact-htm.js";

/** A button that looks like a word. `label` names it where its own words do not say enough. */
export const Quiet = ({act, label, children, ...rest}) =>
  html`<button type="button" class="quiet" aria-label=${label} onClick=${act} ...${rest}>${children}</button>`;

/** A field with its name above it. */
export const Field = ({label, ...field}) =>
  html`<label><span>${label}</span><input autocomplete="off" spellcheck=${false} ...${field} /></label>`;

/** \param options [[value, text]] */
export const Select = ({label, options, now, ...select}) =>
  html`<label>
    <span>${label}</span>
    <select ...${select}>
      ${options.map(([value, text = value]) => html`<option value=${value} selected=${value === now}>${text}</option>`)}
    </select>
  </label>`;

/** A box or a circle to tick, with its name behind it. */
export const Tick = ({type = "checkbox", name, value, checked, title, text}) =>
  html`<label class="choice">
    <input type=${type} name=${name} value=${value} defaultChecked=${checked} autofocus=${checked && type === "radio"} />
    <span><b>${title}</b> <small>${text}</small></span>
  </label>`;

/** \param head names of columns, those of numbers with "#" before them; \param none said where there is no row */
export const Table = ({look, head, none, children}) =>
  html`<div class="scroll">
    <table class=${look}>
      <thead>
        <tr>
          ${head.map(name => html`<th scope="col" class=${name[0] === "#" ? "" : "left"}>${name.replace("#", "")}</th>`)}
        </tr>
      </thead>
      <tbody>
        ${children.length ? children : html`<tr><td class="left dim" colspan=${head.length}>${none}</td></tr>`}
      </tbody>
    </table>
  </div>`;

export const Failed = ({text}) => html`<p role="alert" class="failed">${text}</p>`;

const unfoldedMax = 300;

/**
 * A key or a name in full, on as many lines as it needs.
 * @param {{text: string}} props
 */
export const Whole = ({text}) => html`<span class="whole">${text}</span>`;

/**
 * A text of which only the beginning and the end are shown, until it is clicked.
 * @param {{text: string}} props
 */
export const Folded = ({text}) =>
  text.length <= unfoldedMax
    ? text
    : html`<details><summary>${text.slice(0, unfoldedMax / 2)}…${text.slice(-unfoldedMax / 6)}</summary><pre tabindex="0">${text}</pre></details>`;
