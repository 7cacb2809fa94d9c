// SPDX-License-Identifier: BSD-3-Clause
// A node whose disk has brought back another state than the others have.

#include "runtime/replica/executor.hpp"
#include "runtime/state/store_keys.hpp"
#include "runtime/storage/rocks_store.hpp"
#include "tests/harness/process/process_cluster.hpp"

#include <doctest/doctest.h>

namespace quarantine_test {

namespace {

using namespace quorate;
using namespace quorate::testing;
using namespace std::chrono_literals;

constexpr const char* body = R"({"key":"k","value":1})";

unsigned status_of(const std::optional<http_reply>& reply, const char* code) {
  if (!reply || (*code != 0 && reply->body.find(code) == std::string::npos))
    return 0;
  return reply->status;
}

/// The state says of itself that it came about otherwise.
void bend_history(store& state, log_index index) {
  auto point = decode_applied_point(state.get(store_keys::applied).value_or(""));
  REQUIRE(point);
  point->state_hash ^= 1;
  store_batch bent;
  bent.put(std::string{store_keys::applied}, encode(*point));
  REQUIRE(!state.write(bent, index));
}

/// One bit of an entry of the log is another one.
void flip_bit(store& state, log_index index) {
  // Of the log's own rows among those of all services.
  const std::string rows{"m\0e", 3};
  auto row = state.last(rows, rows + "\xff");
  REQUIRE(row);
  REQUIRE(row->first.starts_with(rows));
  row->second.back() = static_cast<char>(row->second.back() ^ 1);
  store_batch bent;
  bent.put(row->first, row->second);
  REQUIRE(!state.write(bent, index));
}

void damage(const std::filesystem::path& directory, void (*how)(store&, log_index)) {
  auto opened = rocks_store::open(directory, database::must_exist);
  REQUIRE(std::holds_alternative<std::unique_ptr<rocks_store>>(opened));
  auto& state = *std::get<std::unique_ptr<rocks_store>>(opened);
  REQUIRE(state.newest());
  how(state, *state.newest());
}

TEST_CASE("a node whose state differs from a majority's serves nobody until it has a sound one, and keeps "
          "the other") {
  for (auto* how : {&bend_history, &flip_bit}) {
    process_cluster cluster;
    INFO(cluster.report());
    REQUIRE(cluster.start());
    for (int i = 0; i < 5; ++i)
      REQUIRE(status_of(cluster.client(1).post("/append_log", body), "success") == 200);
    const auto sound = cluster.client(2).get("/log");
    REQUIRE(cluster.stop(1));
    damage(cluster.data(1) / "state", how);
    // Without anybody who has a sound one it stays as it is.
    cluster.freeze(3);
    cluster.launch(1);
    REQUIRE(cluster.wait_log(1, "serves clients"));
    cluster.thaw(3);
    // At rest, within a second or two.
    REQUIRE(cluster.wait_log(1, "this node's state diverged from the majority"));
    REQUIRE(cluster.wait_log(1, "state repaired at index"));
    REQUIRE(cluster.wait_healthy(1));
    CHECK(cluster.log_lines(1, "the diverged state was saved as diverged-").size() == 1);
    std::size_t kept = 0;
    for (const auto& entry : std::filesystem::directory_iterator{cluster.data(1)})
      kept += entry.path().filename().string().starts_with("diverged-") ? 1 : 0;
    CHECK(kept == 1);
    const auto mended = cluster.client(1).get("/log?consistency=local");
    REQUIRE((sound && mended));
    CHECK(mended->body == sound->body);
    CHECK(status_of(cluster.client(1).post("/append_log", body), "success") == 200);
    // For good.
    REQUIRE(cluster.stop(1));
    cluster.launch(1);
    REQUIRE(cluster.wait_healthy(1));
    CHECK(cluster.log_lines(1, "diverged from the majority").empty());
    CHECK(cluster.trouble() == "");
  }
}

}  // namespace

}  // namespace quarantine_test
