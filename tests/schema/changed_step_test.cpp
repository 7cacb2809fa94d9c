// SPDX-License-Identifier: BSD-3-Clause
// Releases that change the message of a workflow's recorded step.
#include "tests/schema/releases.hpp"

namespace schema_test::steps {

struct Job {
  static constexpr std::string_view message_name = "Job";
  std::string text;
  QUORATE_FIELDS(Job, text)
};
struct UrgentJob : Job {
  int priority = 5;
  QUORATE_FIELDS(UrgentJob, text, priority)
};

template <class Task, int Change>
struct sale : by_id {
  using signals = messages<Show>;
  std::string run(const Touch&, flow_of<sale>& flow) const {
    Task task;
    task.text = Change == 0 ? "charge" : "screen";
    flow.publish(task);
    return flow.template receive<Show>().id;
  }
};

/// Returns the run after it has got its signal under the next release.
template <class Next>
run_info continued_by(bool accepts_changes = false) {
  using first = sale<Job, 0>;
  test_cluster cluster{{.nodes = 1}, make_workflow<first>("sale")};
  const auto runs = cluster.workflow<first>("sale");
  REQUIRE(cluster.call(runs, Touch{"o1"}));
  cluster.roll_out({make_workflow<Next>("sale")});
  REQUIRE(cluster.call(runs, Show{"o1"}));
  const auto retried = cluster.call(runs, retry_run{.key = "o1", .accept_changes = accepts_changes});
  CHECK(static_cast<bool>(retried) == Next::stops);
  return cluster.call(runs, show_run{"o1"}).value();
}

template <class Task, int Change>
struct next_sale : sale<Task, Change> {
  static constexpr bool stops = Change != 0;
};

TEST_CASE("a run stops at a recorded step that now sends another message, until the change is accepted") {
  const auto stopped = continued_by<next_sale<Job, 1>>();
  CHECK(stopped.status == run_status::stopped);
  CHECK_CONTAINS(stopped.reason, "sends another message there");
  CHECK(continued_by<next_sale<Job, 1>>(true).status == run_status::completed);
}

TEST_CASE("a field that was added with its default leaves a step's message the same") {
  CHECK(continued_by<next_sale<UrgentJob, 0>>().status == run_status::completed);
}

}  // namespace schema_test::steps
