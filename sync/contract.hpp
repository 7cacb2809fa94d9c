// SPDX-License-Identifier: BSD-3-Clause
// The plug-in contract of a sync strategy.
#pragma once

#include "actors/errors.hpp"
#include "actors/link_account.hpp"
#include "actors/origin.hpp"
#include "actors/outbox.hpp"
#include "actors/role.hpp"
#include "actors/role_limits.hpp"
#include "sync/messages.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace quorate::sync {

using strategy_options = std::map<std::string, std::string>;

/// What the node's disk can take at present.
struct intake {
  bool is_congested = false;  ///< peers' messages are dropped, so their silence means nothing
  /// Set if the disk is too full for log entries. Only a snapshot up to this size helps then.
  std::optional<std::uint64_t> snapshot_bytes_max = std::nullopt;
  /// Bounds the log entries that are requested and not yet applied. One chunk is always allowed.
  std::uint64_t entry_bytes_max = UINT64_MAX;
};

/// What a sync role is made from.
struct sync_setup {
  std::vector<member> members;
  node_id self;
  boot_id boot;
  duration again{};  ///< silence after which a pull is asked again, of another peer the second time
  role_limits memory{};
  std::shared_ptr<const link_account> account = std::make_shared<instant_links>();
  strategy_options options{};  ///< \pre the strategy has checked them
  std::function<intake()> disk = [] { return intake{}; };
};

/// What the sync role of a node may send, and what it takes.
using strategy_out =
    outbox<wire::Pull, wire::Credit, with_payload<wire::Entries>, with_payload<wire::SnapshotPart>,
           wire::NothingNewer, fetch_log, apply_entries, begin_other, other_whole, state_hashed, sync_stats>;
using strategy_handles = messages<catch_up, peer_lags, wire::Pull, wire::Credit, with_payload<wire::Entries>,
                                  with_payload<wire::SnapshotPart>, wire::NothingNewer, log_part, log_gone,
                                  came_to, other_begun, stop_serving, serve_again, hash_state>;

[[nodiscard]] inline status accepts_no_options(const strategy_options& options) {
  if (options.empty())
    return std::nullopt;
  return failure{errc::bad_config, "This sync strategy has no option " + options.begin()->first + "."};
}

/// A strategy makes the role behind role_kind::sync. Whatever its habits, a replica that others are ahead of must catch up,
/// whoever asks must be served, and nodes with different strategies must get along.
struct strategy {
  std::string name;
  std::unique_ptr<any_role> (*make)(const sync_setup& setup);
  /// Nothing, or bad_config with one sentence that says which option is wrong.
  status (*check_options)(const strategy_options& options) = &accepts_no_options;
};

}  // namespace quorate::sync
