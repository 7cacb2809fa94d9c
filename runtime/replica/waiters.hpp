// SPDX-License-Identifier: BSD-3-Clause
// Who waits for which command.
#pragma once

#include "actors/ensure.hpp"
#include "actors/traffic.hpp"
#include "runtime/messages/client_traffic.hpp"

#include <cstddef>
#include <map>
#include <vector>

namespace quorate {

/// Who has submitted a command that this replica has not executed yet: an edge of some node, or an external client of this
/// one. Invariant: the counts of external clients' commands and bytes are those of what waits.
class waiters {
public:
  struct waiter {
    node_id node;
    bool external = false;  ///< a client of this node's client service
    std::size_t bytes = 0;  ///< of an external client's command
    bool own = false;       ///< this replica itself: it changes the cluster
    command what = {};      ///< to be proposed again in the next epoch
  };
  /// Outcomes, sorted by who waits for them.
  struct answers {
    std::map<node_id, outcomes> edges;
    client_outcomes clients;
    std::vector<outcome> own;
  };

  /// \returns false where it waits already: then its answer goes to whoever asked last
  bool add(const command_id& id, waiter&& who);
  void drop(const command_id& id);
  [[nodiscard]] bool contains(const command_id& id) const { return waiting_.contains(id); }
  /// Whether an external client called so waits for it.
  [[nodiscard]] bool is_of(const command_id& id, std::string_view client) const {
    const auto found = waiting_.find(id);
    return found != waiting_.end() && found->second.external && found->second.what.who.name == client;
  }
  /// All commands that somebody waits for, sorted by id.
  [[nodiscard]] std::vector<command> commands() const;
  [[nodiscard]] std::size_t size() const { return waiting_.size(); }
  /// External clients have as many commands or bytes here as they may have.
  [[nodiscard]] bool full_of_external() const {
    return external_ >= limits::client_commands_max || external_bytes_ >= limits::client_bytes_max;
  }

  /// Those of `results` that somebody waits for; nobody does afterwards.
  [[nodiscard]] answers take(std::vector<outcome> results);
  /// The same outcome for all. Nobody waits afterwards.
  [[nodiscard]] answers take_all(errc code, const payload& body);
  /// `judge(command)` gives the outcome of those that are known by now; nothing for those that wait on.
  template <class Judge>
  [[nodiscard]] answers take_known(Judge judge) {
    std::vector<outcome> known;
    for (const auto& [id, who] : waiting_)
      if (auto result = judge(who.what)) {
        known.push_back(std::move(*result));
        known.back().only_for = who.what.who.name;
      }
    return take(std::move(known));
  }

  /// Broken counts end the process.
  void verify() const;
  /// And nobody waits for a command of which `known(id)` says that it has been executed.
  template <class Known>
  void verify(Known known) const {
    verify();
    for (const auto& [id, who] : waiting_)
      QUORATE_ENSURE(!known(id), text(id) + " was executed, and somebody waits for it");
  }

private:
  friend struct testing::spoil<waiters>;

  using table = std::map<command_id, waiter>;

  void forget(table::iterator one);

  table waiting_;
  std::size_t external_ = 0;
  std::size_t external_bytes_ = 0;
};

}  // namespace quorate
