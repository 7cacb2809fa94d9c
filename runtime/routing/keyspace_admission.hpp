// SPDX-License-Identifier: BSD-3-Clause
// Decides which keyspace requests a node admits.
#pragma once

#include "actors/partial_access.hpp"
#include "runtime/routing/routing_context.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "runtime/shards/shard_settings.hpp"
#include "runtime/shards/shard_view.hpp"

#include <map>
#include <memory>

namespace quorate {

/// Whether named users' commands for shards get `unchecked_generation`, by which a fence learns that access control is off.
[[nodiscard]] bool marks_unchecked(const shard_view& view);

/// Checks a request's scope with the machine's `needs`, and authorizes it by this node's copy of group 0.
/// Shards hold no users, so this is the only authorization that a keyspace request gets.
/// Invariant: with access control, nothing is admitted later than `rules_valid_for` after the start of the
/// last successful barrier in group 0.
class keyspace_admission final : public routing_policy {
public:
  /// Where a request goes, and what it may touch there.
  struct target {
    const keyspace_routes& keyspace;
    std::uint32_t shard = 0;
    shard_scope scope = {};
    std::uint32_t shards =
        0;  ///< to which `shard` refers, which is smaller for a parent; 0: the keyspace's number
  };
  /// What a user may see of a raw event stream.
  struct stream_view {
    std::vector<access_need> ranges;
    partial_access::event_redactor redact = nullptr;  ///< null: all of it
  };

  explicit keyspace_admission(const shard_settings& settings);

  void set_view(shared_view view) { view_ = std::move(view); }
  /// The view includes all that group 0 acknowledged before this time.
  void confirm(time_point barrier_began) { confirmed_ = std::max(confirmed_, barrier_began); }
  /// When the rules become too old. Unset with open access.
  [[nodiscard]] std::optional<time_point> valid_until() const;
  [[nodiscard]] bool rules_too_old(time_point now) const;
  /// From when on they should be confirmed again, so that requests do not have to wait. Unset with open
  /// access.
  [[nodiscard]] std::optional<time_point> renew_from() const;

  [[nodiscard]] verdict admit_command(const command_view& command, const target& to, time_point now);
  [[nodiscard]] verdict admit_query(const principal_view& who, std::string_view request, const target& to,
                                    time_point now);
  /// \pre the needs name their keyspace
  [[nodiscard]] verdict authorize(const principal_view& who, std::span<const access_need> needs,
                                  time_point now, sent_messages message = {}) const;
  [[nodiscard]] stream_view view_of_stream(const principal_view& who, const keyspace_routes& keyspace,
                                           service_id service);
  [[nodiscard]] bool command_frees_space(std::string_view machine, const command_view& command);

  /// Returns `moved` if this node is not in the cluster, because its map and rules are no longer updated.
  [[nodiscard]] verdict check_owner() const override;
  [[nodiscard]] verdict admit(const client_request& request, const keyspace_routes& keyspace,
                              time_point now) override;
  [[nodiscard]] verdict admit_stream(const feed_subscribe& request, const keyspace_routes& keyspace,
                                     time_point now) override;
  [[nodiscard]] bool frees_space(const client_request& request) override;
  [[nodiscard]] bool marks_admin(const principal& who) const override;
  [[nodiscard]] std::string why_unknown(std::string_view keyspace) const override;

private:
  /// Null if this program does not have it.
  [[nodiscard]] const state_machine* machine_named(std::string_view name);
  [[nodiscard]] bool needs_checking(const principal_view& who) const;
  [[nodiscard]] verdict admit_blindly(const principal_view& who, const keyspace_routes& keyspace,
                                      time_point now) const;
  /// `further` is authorized, but is not part of the scope.
  [[nodiscard]] verdict check(const principal_view& who, std::vector<access_need> needs,
                              std::vector<access_need> further, const target& to, time_point now,
                              sent_messages message = {}) const;

  std::map<std::string, machine_factory, std::less<>> factories_;
  std::map<std::string, std::unique_ptr<const state_machine>, std::less<>> machines_;  ///< made at first use
  duration valid_for_;
  shared_view view_;
  time_point confirmed_ = distant_past;
};

}  // namespace quorate
