// SPDX-License-Identifier: BSD-3-Clause
// The order in which the files of a RocksDB database become durable.
#include "tests/harness/process/process_cluster.hpp"
#include "tests/power/keyspace_log.hpp"
#include "tests/power/recorded_disk.hpp"
#include "tests/power/scratch_folder.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::manifest_order_test {

TEST_CASE("the name of a manifest is durable before CURRENT refers to it") {
  const scratch_folder folder;
  recorded_disk disk{folder.path(), "n1"};
  cluster_plan plan;
  plan.nodes = 1;
  plan.more_spec = keyspace_log_spec(1);
  plan.places.push_back({"127.0.0.1", {disk.environment(), -1}, disk.data()});
  process_cluster nodes{plan};
  disk.record();
  nodes.launch(1);
  REQUIRE(wait_for_keyspace_log(nodes, std::chrono::seconds{60}));
  disk.hold();
  nodes.kill9(1);
  disk.release();
  REQUIRE(disk.boot_ends().empty());

  disk_model model;
  disk_model::random random{1};
  std::map<std::filesystem::path, std::string> newest_manifests;
  for (const auto& event : disk.traces().back()->events()) {
    const std::filesystem::path path{event.name};
    if (event.kind == disk_event_kind::open && path.filename().string().starts_with("MANIFEST-"))
      newest_manifests[path.parent_path()] = path.string();
    if (event.kind == disk_event_kind::rename && event.other.ends_with("/CURRENT")) {
      const auto& manifest = newest_manifests.at(path.parent_path());
      const auto durable = model.crash(survival::nothing, random);
      if (durable.directories.contains(path.parent_path().string()))
        CHECK_MESSAGE(durable.files.contains(manifest), manifest);
    }
    model.apply(event);
  }
  CHECK(newest_manifests.size() == 2);
}

}  // namespace quorate::testing::manifest_order_test
