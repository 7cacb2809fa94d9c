// SPDX-License-Identifier: BSD-3-Clause
// Draws bands of the Mandelbrot set, as worker.py does. It connects to QUORATE_ENDPOINTS.
import { setTimeout } from "node:timers/promises";
import { Cluster, stopSignal } from "quorate";
import { program } from "./program.ts";

const SHADES = " .,:;=+*#%@";

function shade(real: number, imaginary: number): string {
  let [x, y, steps] = [0, 0, 0];
  for (; x * x + y * y <= 4 && steps < 40; ++steps) {
    [x, y] = [x * x - y * y + real, 2 * x * y + imaginary];
  }
  return SHADES.charAt(Math.floor(steps / 4));
}

await new Cluster({ program }).workflow("job").serve(
  "Render",
  async (task) => {
    const { width, height, first_row, end_row } = task.body;
    // The progress is the rows so far, so a later attempt continues after them.
    let text = task.progress;
    for (let row = first_row + text.length / (width + 1); row < end_row; ++row) {
      for (let column = 0; column < width; ++column) {
        text += shade((3 * column) / width - 2.2, (2.4 * row) / height - 1.2);
      }
      text += "\n";
      await setTimeout(200, undefined, { signal: task.signal }); // Stands for slow work.
      await task.heartbeat(text);
    }
    console.log(`TypeScript has drawn rows ${first_row} to ${end_row - 1} of ${task.key}`);
    return text;
  },
  { concurrency: 2, signal: stopSignal() },
);
