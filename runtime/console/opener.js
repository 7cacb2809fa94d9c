// SPDX-License-Identifier: BSD-3-Clause
// The button that opens a dialog.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {openDialog} from "./dialogs.js";

/**
 * A `quiet` one looks like a link. `label` names it where its text does not say enough.
 * @param {{text: string, dialog: () => import("./dialogs.js").Dialog, label?: string, quiet?: boolean}} props
 */
export const Opener = ({text, dialog, label, quiet}) =>
  html`<button type="button" class=${quiet && "quiet"} aria-label=${label} onClick=${() => openDialog(dialog())}>${text}…</button>`;
