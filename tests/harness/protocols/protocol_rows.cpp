// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/protocols/protocol_rows.hpp"

#include "tests/harness/core/scenario.hpp"
#include "tests/harness/protocols/mencius_check.hpp"
#include "tests/harness/protocols/paxos_check.hpp"
#include "tests/harness/protocols/raft_check.hpp"

namespace quorate::testing {

namespace {

struct protocol_row {
  std::string_view name;
  std::vector<check_factory> (*checks)(std::size_t members);
  std::map<std::string, std::string> (*draw_options)(prng& random);
  void (*draw_limits)(role_limits& out, prng& random);
  std::vector<command_id> (*handed_on)(const box& message);
};

constexpr protocol_row rows[] = {
    {"mencius", mencius_checks, draw_mencius_options, draw_mencius_limits, handed_on_by_mencius},
    {"paxos", paxos_checks, draw_paxos_options, draw_paxos_limits, handed_on_by_paxos},
    {"raft", raft_checks, draw_raft_options, draw_raft_limits, handed_on_by_raft},
};

const protocol_row* row_of(std::string_view protocol) {
  for (const auto& row : rows)
    if (row.name == protocol)
      return &row;
  return nullptr;
}

}  // namespace

std::vector<check_factory> checks_of(std::string_view protocol, std::size_t members) {
  const auto* row = row_of(protocol);
  return row == nullptr ? std::vector<check_factory>{} : row->checks(members);
}

std::vector<check_factory> checks_of_members(std::string_view protocol, const std::vector<node_id>& members) {
  // The other protocols' checks depend only on the number of members.
  return protocol == "mencius" ? mencius_checks_of_members(members) : checks_of(protocol, members.size());
}

std::vector<command_id> commands_handed_on(const box& message) {
  for (const auto& row : rows)
    if (row.handed_on != nullptr)
      if (auto list = row.handed_on(message); !list.empty())
        return list;
  return {};
}

void draw_limit(role_limits& out, std::string_view name, std::uint64_t least, std::uint64_t most,
                prng& random) {
  // The least of all is a case of its own.
  if (random.chance(70))
    out.set(name, random.chance(30) ? least : random.between(least, most));
}

role_limits draw_limits(std::string_view protocol, prng& random) {
  role_limits out;
  draw_limit(out, "sync.chunk_bytes_max", 60, 1'000, random);
  draw_limit(out, "sync.serving_idle_max_ms", 20, 1'000, random);
  draw_limit(out, "replica.far_behind", 1, 20, random);
  draw_limit(out, "replica.hashes_max", 1, 20, random);
  if (const auto* row = row_of(protocol))
    row->draw_limits(out, random);
  prng others = random;  // what comes behind these stays what it is
  draw_limit(out, "sync.part_bytes_max", 300, 20'000, others);
  draw_limit(out, "sync.leaf_rows", 1, 20, others);
  draw_limit(out, "sync.leaves_max", 1, 20, others);
  draw_limit(out, "replica.hash_every", 1, 64, others);
  draw_limit(out, "replica.recent_max", 1, 20, others);
  return out;
}

std::map<std::string, std::string> draw_options(std::string_view protocol, prng& random) {
  const auto* row = row_of(protocol);
  return row == nullptr ? std::map<std::string, std::string>{} : row->draw_options(random);
}

}  // namespace quorate::testing
