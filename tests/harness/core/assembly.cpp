// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/core/assembly.hpp"

namespace quorate::testing {

namespace {

class whole : public assembly {
public:
  whole(const node_setup& setup, role_runner& runner) : node_(setup, runner) {}

  void start() override { node_.start(); }
  void on(node_id from, const box& message) override {
    static_cast<void>(from);
    // Everything else that comes here is for a status page.
    if (const auto* found = message.get<founded>())
      node_.on(*found);
    else if (const auto* start = message.get<start_shard>())
      node_.on(*start);
    else if (const auto* erase = message.get<erase_shard>())
      node_.on(*erase);
    else
      on_shard(group_id{0}, message);
  }
  void on_shard(group_id from, const box& message) override {
    if (const auto* began = message.get<epoch_began>())
      node_.on(from, *began);
    else if (const auto* changed = message.get<record_changed>())
      node_.on(from, *changed);
    else if (const auto* retired = message.get<epochs_retired>())
      node_.on(from, *retired);
    else if (const auto* sleeps = message.get<shard_sleeps>())
      node_.on(from, *sleeps);
  }

private:
  node node_;
};

}  // namespace

assembler whole_node() {
  return [](const node_setup& setup, role_runner& runner) -> std::unique_ptr<assembly> {
    return std::make_unique<whole>(setup, runner);
  };
}

}  // namespace quorate::testing
