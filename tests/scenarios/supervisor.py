# SPDX-License-Identifier: BSD-3-Clause
"""Starts the nodes that end again, as systemd does."""
import collections
import resource
import threading


class Supervisor:
    """Use in a `with` block, inside the cluster's. `settings` are those of `Node.start`."""

    def __init__(self, cluster, **settings):
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        self.cluster = cluster
        self.exits = collections.Counter()
        self._settings = {node: settings for node in cluster.nodes}
        self._lock = threading.Lock()
        self._done = threading.Event()
        self._thread = threading.Thread(target=self._watch)

    def __enter__(self):
        self.cluster.start(**self._settings[self.cluster.nodes[0]])
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._done.set()
        self._thread.join()

    @property
    def restarts(self):
        """By node: its exits, and how often it has restarted itself."""
        return self.exits + collections.Counter({node.name: node.crash_restarts()
                                                 for node in self.cluster.nodes})

    def _watch(self):
        while not self._done.wait(0.05):
            with self._lock:
                for node, settings in self._settings.items():
                    if node.process.poll() is not None:
                        self.exits[node.name] += 1
                        node.start(**settings)

    def replace(self, node, **settings):
        """Stops the node cleanly, and returns it once it is ready with these settings."""
        with self._lock:
            self._settings[node] = settings
            node.stop().start(**settings)
        return node.wait_until_ready()

    def lose(self, node):
        """Kills the node for good."""
        with self._lock:
            del self._settings[node]
            node.kill()
