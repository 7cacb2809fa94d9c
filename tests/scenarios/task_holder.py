# SPDX-License-Identifier: BSD-3-Clause
"""A worker over plain HTTP that takes tasks and leaves their outcome to the test."""
import contextlib
import json
import threading
import uuid
from typing import Any

from cluster import wait_until


class TaskHolder:
    """Keeps renewing the claims of all tasks that it has taken, until it is closed."""

    def __init__(self, client: Any, root: str, task_type: str) -> None:
        """`client` is a quorate.Cluster for this holder alone, and `root` the workflow's path."""
        self.client, self.path = client, root + "/claim"
        self.request = {"type": task_type, "worker": uuid.uuid4().hex, "number": 0}
        self.tasks: list[dict[str, Any]] = []
        self.lock, self.closed = threading.Lock(), threading.Event()
        self.renewer = threading.Thread(target=self.keep_renewing)
        self.renewer.start()

    def claim(self, slots: int = 0) -> None:
        with self.lock:
            self.request["number"] += 1
            request = self.request | {"running": [task["claim"] for task in self.tasks], "slots": slots}
            response = self.client._ask("POST", self.path, json.dumps(request), {}, False)
            self.tasks += self.client._parse(response, False)["tasks"]

    def keep_renewing(self) -> None:
        while not self.closed.wait(2):
            with contextlib.suppress(Exception):  # The test may have stopped the nodes.
                self.claim()

    def task(self, key: str, attempt: int = 1) -> dict[str, Any]:
        """Takes tasks, oldest first, until it has this attempt of a run's task."""
        def held() -> dict[str, Any] | None:
            return next((one for one in self.tasks if (one["key"], one["attempt"]) == (key, attempt)), None)

        return wait_until("the task", lambda: held() or self.claim(slots=1) or held())

    def close(self) -> None:
        self.closed.set()
        self.client.patience = 0
        self.renewer.join()
