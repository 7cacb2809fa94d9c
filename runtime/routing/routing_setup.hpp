// SPDX-License-Identifier: BSD-3-Clause
// What the owner of a shard_router provides: limits, and the rules by which requests are admitted.
#pragma once

#include "actors/limits.hpp"
#include "actors/link_account.hpp"
#include "runtime/messages/answer_budget.hpp"
#include "runtime/messages/error_detail.hpp"
#include "runtime/messages/feed_messages.hpp"
#include "runtime/routing/keyspace_routes.hpp"

#include <functional>
#include <memory>
#include <optional>

namespace quorate {

/// Decides on requests before they are routed. The default admits all, and leaves the checks to the members.
class routing_policy {
public:
  struct verdict {
    errc code = errc::ok;
    std::string why = {};
    bool look_again = false;  ///< the refusal may rest on outdated knowledge, so decide again after a lookup
    error_detail detail = {};
    std::string suffix = {};  ///< to be appended to an admitted command; see writable_ranges

    /// `error` may have a detail.
    [[nodiscard]] static verdict refusing(errc code, const payload& error, bool look_again = false) {
      return {code, std::string{error.view()}, look_again, detail_of(error)};
    }
    [[nodiscard]] payload error() const { return with_detail(why, detail); }
  };

  virtual ~routing_policy() = default;

  /// Comes before all other checks. Any code but ok refuses every request.
  [[nodiscard]] virtual verdict check_owner() const { return {}; }
  /// `shards.shard` is already set to the shard of the request.
  [[nodiscard]] virtual verdict admit(const client_request& /*request*/, const keyspace_routes& /*keyspace*/,
                                      time_point /*now*/) {
    return {};
  }
  [[nodiscard]] virtual verdict admit_stream(const feed_subscribe& /*request*/,
                                             const keyspace_routes& /*keyspace*/, time_point /*now*/) {
    return {};
  }
  /// Whether a write may free space. Called only while a shard has no room. A member may still refuse it.
  [[nodiscard]] virtual bool frees_space(const client_request& /*request*/) { return true; }
  /// Whether this user's admitted commands and queries get `admin_generation`, because a shard knows no roles.
  [[nodiscard]] virtual bool marks_admin(const principal& /*who*/) const { return false; }
  /// One sentence for no_such_keyspace.
  [[nodiscard]] virtual std::string why_unknown(std::string_view keyspace) const;
};

struct shard_router_setup {
  std::uint64_t caller = 0;  ///< see shard_calls
  /// Returns a nonce for opening a session that nobody has used before (runtime/messages/opening_nonce.hpp).
  std::function<std::uint64_t()> next_nonce;
  node_id self{};  ///< the node that runs the router; 0 in a client
  /// Whether a message to another node arrives at most once, so that its refusal proves that this copy is
  /// never executed. If false, only a write that never left `self` is reported as not executed.
  bool at_most_once = false;

  std::size_t writes_max = 4'096;            ///< unanswered; beyond: overloaded
  std::size_t reads_max = 4'096;             ///< likewise; a read of every shard counts once per shard
  std::size_t bytes_max = 64 * 1024 * 1024;  ///< of the bodies of unanswered requests
  std::size_t window = 8'192;                ///< commands of one shard that are sent and unanswered
  std::uint64_t session_window = limits::session_window;  ///< sequences that replicas remember of a session
  /// A stream that no member has served for this long ends with no_quorum. If unset, it goes on trying.
  std::optional<duration> stream_timeout = std::chrono::seconds{5};

  std::shared_ptr<routing_policy> policy = std::make_shared<routing_policy>();
  /// Tells a slow transfer from a silent node.
  std::shared_ptr<const link_account> account = std::make_shared<instant_links>();
  /// If set, large responses from other nodes count against it until the owner releases them.
  std::shared_ptr<answer_budget> answers = nullptr;
};

/// What the owner knows about a node. It steers the choice of a holder, and nothing that must be safe depends
/// on it.
struct node_hint {
  bool reachable = true;
  bool disk_full = false;
};

}  // namespace quorate
