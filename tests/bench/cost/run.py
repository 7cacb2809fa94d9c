#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Counts what a request costs each of three real nodes. docs/internals/testing.md describes the method."""
import argparse
import re
import shutil
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

sys.path[1:1] = [str(Path(__file__).resolve().parents[2] / folder) for folder in ("bench", "scenarios")]
from callgrind_profile import Profile, short_name  # noqa: E402
from cluster import BUILD, ROOT  # noqa: E402
from counted_cluster import CountedCluster  # noqa: E402
from operations import BATCH, KEYS, KEYSPACE, OPERATIONS, Client, Operation  # noqa: E402
from tables import Report, progress  # noqa: E402

NODE_RUNTIME = "runtime/node_runtime"
ACTOR_NODE = "tests/scenarios/actor_node/actor_node"
CLOCK_LIBRARY = BUILD / "tests/bench/libmanual_clock.so"
WARM_UP_ROUNDS = 16
DEFERRED_WORK_MS = 10  # within which the other nodes hear of a decision and execute it

# Each count is the number of calls of these functions. Keep old names here, for comparisons with releases.
FUNCTIONS = {
    "allocations": r"operator new|(malloc|calloc|realloc|posix_memalign|aligned_alloc|memalign)\b",
    "actor messages": r"caf::scheduled_actor::consume\(",
    "peer messages": r"caf::io::basp::instance::dispatch\(",
    "rows read": r"quorate::row_cache::find(_at)?\(",
    "rows written": r"rocksdb::MemTable::Add\(",
    "syncs": r"f(data)?sync\b",
    "batches": r"quorate::executor::apply\(",
}
COLUMNS = ["instructions", *(name for name in FUNCTIONS if name != "batches")]


@dataclass
class Cost:
    """One node's work for some rounds of an operation."""
    operation: Operation
    node: str
    rounds: int
    profile: Profile

    def total(self, count: str) -> int:
        if count == "instructions":
            return self.profile.own.total()
        return self.profile.calls_into(FUNCTIONS[count])

    def per_request(self, total: int) -> float:
        return total / self.rounds / self.operation.requests_per_round


def check(costs: list[Cost]) -> None:
    """Fails if the nodes' profiles of one operation lack a count, or if a round was not exactly one batch."""
    operation = costs[0].operation
    for count, pattern in FUNCTIONS.items():
        expected = operation.writes or count not in ("rows written", "syncs", "batches")
        if expected and not any(cost.total(count) for cost in costs):
            raise RuntimeError(f"{operation.title}: cannot count {count}, because no call matches {pattern}. "
                               "If the function was renamed or inlined, update FUNCTIONS in "
                               "tests/bench/cost/run.py.")
    for cost in costs:
        if operation.writes and cost.total("batches") != cost.rounds:
            raise RuntimeError(f"{operation.title}: {cost.node} executed {cost.total('batches')} batches "
                               f"in {cost.rounds} rounds, but each round must be one batch")


def run_rounds(cluster: CountedCluster, client: Client, operation: Operation, rounds: int) -> list[Path]:
    for _ in range(rounds):
        operation.send(client)
        cluster.advance(operation.round_ms)
    for _ in range(DEFERRED_WORK_MS):
        cluster.advance(1)
    return cluster.take_profiles()


def profile(cluster: CountedCluster, operation: Operation, rounds: int) -> list[Path]:
    """Warms the nodes up, and returns their profiles of the rounds after that."""
    node = cluster.nodes[0]
    if operation.name == "keyspace":
        cluster.advance_to_next_second()
        cluster.while_time_passes(lambda: node.ok("PUT", KEYSPACE, {"shards": 1}))
        cluster.while_time_passes(lambda: node.wait_until_stable(Path(KEYSPACE).name))
    cluster.advance_to_next_second()
    with Client(node) as client:
        run_rounds(cluster, client, operation, WARM_UP_ROUNDS)
        return run_rounds(cluster, client, operation, rounds)


def measure(program: Path, operations: list[Operation], kept: Path,
            options: argparse.Namespace) -> list[Cost]:
    """Runs the operations on a new cluster, and keeps the profiles in `kept`."""
    costs = []
    kept.mkdir(parents=True, exist_ok=True)
    with CountedCluster(options.protocol) as cluster:
        progress(f"cost: starting {program}")
        cluster.launch(program, CLOCK_LIBRARY)
        with Client(cluster.nodes[0]) as client:
            for _ in range(2 * KEYS // BATCH):
                client.put_batch()
        for operation in operations:
            progress(f"cost: {operation.title}")
            rounds = operation.rounds // 2 if options.smoke else operation.rounds
            of_nodes = []
            for node, path in zip(cluster.nodes, profile(cluster, operation, rounds)):
                shutil.copy(path, kept / f"{operation.name}.{node.name}.callgrind")
                of_nodes.append(Cost(operation, node.name, rounds, Profile(path)))
            check(of_nodes)
            costs += of_nodes
    return costs


def measure_build(build: Path, programs: dict[str, list[Operation]], kept: Path,
                  options: argparse.Namespace) -> list[Cost]:
    costs = [cost for program, operations in programs.items()
             for cost in measure(build / program, operations, kept, options)]
    return sorted(costs, key=lambda cost: OPERATIONS.index(cost.operation))


def choose_programs(builds: list[Path], options: argparse.Namespace) -> dict[str, list[Operation]]:
    """Returns the operations of each program. All builds run the same one, since the allocators differ."""
    use_runtime = not options.smoke and all((build / NODE_RUNTIME).exists() for build in builds)
    programs: dict[str, list[Operation]] = {}
    for operation in OPERATIONS:
        if operation.name in options.only:
            program = NODE_RUNTIME if use_runtime and operation.name != "actor" else ACTOR_NODE
            programs.setdefault(program, []).append(operation)
    for path in [CLOCK_LIBRARY, *(build / program for build in builds for program in programs)]:
        if not path.exists():
            raise RuntimeError(f"{path} is missing; build the target {path.stem.removeprefix('lib')}")
    return programs


def figure(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{value:.2f}".rstrip("0").rstrip(".")


def ratio(ours: int, theirs: int) -> str:
    if not theirs:
        return "new" if ours else "-"
    return f"{ours / theirs:.3f}"


def print_costs(report: Report, name: str, costs: list[Cost]) -> None:
    report.table(name, ["per request", "node", *COLUMNS], [
        [cost.operation.title, cost.node, *(figure(cost.per_request(cost.total(count))) for count in COLUMNS)]
        for cost in costs])


def print_largest(report: Report, cost: Cost, count: int) -> None:
    rows = []
    for name, inclusive in cost.profile.inclusive.most_common(count):
        totals = inclusive, cost.profile.own[name], cost.profile.calls_into(re.escape(name) + "$")
        rows.append([f"`{short_name(name)}`", *(figure(cost.per_request(total)) for total in totals)])
    report.table(f"{cost.operation.title} at {cost.node}", ["per request", "inclusive", "own", "calls"], rows)


def build_directory(text: str) -> Path:
    if Path(text).is_dir():
        return Path(text).resolve()
    built = subprocess.run([ROOT / "tests/released/build.sh", text], stdout=subprocess.PIPE, text=True)
    if built.returncode:
        raise argparse.ArgumentTypeError(f"{text} is neither a directory nor a commit hash that builds")
    return Path(built.stdout.strip())


def parse_options() -> argparse.Namespace:
    names = [operation.name for operation in OPERATIONS]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", type=lambda text: text.split(","), default=names,
                        help="some of " + ",".join(names))
    parser.add_argument("--programs", type=build_directory, default=BUILD, metavar="BUILD",
                        help="measure this build directory or commit instead of the tree")
    parser.add_argument("--against", type=build_directory, metavar="BUILD",
                        help="also measure this build directory or commit, and print the ratios")
    parser.add_argument("--top", type=int, default=0, metavar="N",
                        help="list the N functions with the most inclusive instructions at n1")
    parser.add_argument("--protocol", choices=["mencius", "paxos"], default="mencius")
    parser.add_argument("--smoke", action="store_true", help="run fewer rounds, on actor_node alone")
    parser.add_argument("--output", type=Path, default=Path("build/bench"), help="keeps the profiles")
    parser.add_argument("--update-docs", action="store_true",
                        help="rewrite the table in docs/internals/testing.md")
    options = parser.parse_args()
    if unknown := set(options.only) - set(names):
        parser.error(f"unknown operation {min(unknown)}; the operations are {', '.join(names)}")
    if options.update_docs and (options.smoke or options.only != names):
        parser.error("--update-docs needs a complete run")
    return options


def main() -> None:
    options = parse_options()
    if not shutil.which("valgrind"):
        progress("cost: valgrind is missing; install it, on Debian with `apt-get install valgrind`")
        sys.exit(77)
    programs = choose_programs([build for build in (options.programs, options.against) if build], options)
    for program, operations in programs.items():
        print(f"{Path(program).name} runs: {', '.join(operation.title for operation in operations)}.")
    report = Report(options.output, options.update_docs)
    costs = measure_build(options.programs, programs, options.output / "cost", options)
    print_costs(report, "cost", costs)
    if options.against:
        others = measure_build(options.against, programs, options.output / "cost-against", options)
        print_costs(report, f"cost of {options.against}", others)
        report.table("ratios", ["first / second", "node", *COLUMNS], [
            [ours.operation.title, ours.node,
             *(ratio(ours.total(name), theirs.total(name)) for name in COLUMNS)]
            for ours, theirs in zip(costs, others)])
    for cost in costs:
        if options.top and cost.node == "n1":
            print_largest(report, cost, options.top)


if __name__ == "__main__":
    try:
        main()
    except RuntimeError as error:
        sys.exit(f"cost: {error}")
