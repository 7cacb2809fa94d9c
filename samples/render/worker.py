#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Draws bands of the Mandelbrot set, as worker.ts does. It connects to QUORATE_ENDPOINTS.

It imports the client in samples/python: install that, or add the folder to PYTHONPATH.
"""
import signal
import threading
import time

import quorate

SHADES = " .,:;=+*#%@"


def shade(real: float, imaginary: float) -> str:
    x, y, steps = 0.0, 0.0, 0
    while x * x + y * y <= 4 and steps < 40:
        x, y, steps = x * x - y * y + real, 2 * x * y + imaginary, steps + 1
    return SHADES[steps // 4]


def render(task: quorate.Task) -> str:
    width, height = task.body["width"], task.body["height"]
    first_row, end_row = task.body["first_row"], task.body["end_row"]
    # The progress is the rows so far, so a later attempt continues after them.
    text = str(task.progress)
    for row in range(first_row + len(text) // (width + 1), end_row):
        text += "".join(shade(3 * column / width - 2.2, 2.4 * row / height - 1.2) for column in range(width))
        text += "\n"
        time.sleep(0.2)  # Stands for slow work.
        task.heartbeat(text)
    print(f"Python has drawn rows {first_row} to {end_row - 1} of {task.key!s}", flush=True)
    return text


stop = threading.Event()
for number in signal.SIGINT, signal.SIGTERM:
    signal.signal(number, lambda *_: stop.set())
with quorate.Cluster() as cluster:
    cluster.workflow("job").serve("Render", "python", render, concurrency=2, stop=stop)
