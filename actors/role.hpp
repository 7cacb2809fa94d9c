// SPDX-License-Identifier: BSD-3-Clause
// A role of any class behind one face: what the shell and the simulator drive. See role_host.hpp for making
// one.
#pragma once

#include "actors/ensure.hpp"
#include "actors/journal.hpp"
#include "actors/origin.hpp"
#include "actors/outbox.hpp"

#include <algorithm>
#include <array>
#include <concepts>
#include <memory>
#include <span>

namespace quorate {

class role_spawner;

/// A role is a plain class: no clock, thread, file or randomness of its own (docs/internals/architecture.md).
///   using out = outbox<messages it sends...>;
///   using handles = messages<messages it takes...>;
///   static constexpr role_kind kind;
///   static constexpr std::array also = {role_kind::...};       // further kinds that it serves, where it does
///   static constexpr std::array stands_in_for = {...};         // kinds whose messages `address_of` diverts to it
///   void on(node_id from, const M& message, out& o);      // one per handled message
///   void on(timer_tag tag, out& o);                       // where it sets timers
///   void on(journal_rows rows, out& o);                   // where it reads
///   void recover(const journal_view& saved);              // before anything else; may find nothing
///   void start(out& o);                                   // after recover, before the first message
///   void adopt(const epoch_view& newest, out& o);         // where it outlives epochs and minds who the members are
///   void verify() const;                                  // where it has invariants of its own state
template <class R>
concept role_class = requires {
  typename R::out;
  typename R::handles;
  { R::kind } -> std::convertible_to<role_kind>;
};

/// All kinds that an R serves, its own first. A protocol whose natural shape is one role per member serves proposer,
/// acceptor and learner with one class.
template <role_class R>
[[nodiscard]] constexpr auto kinds_of() {
  if constexpr (requires { R::also.size(); }) {
    std::array<role_kind, R::also.size() + 1> all{R::kind};
    std::copy(R::also.begin(), R::also.end(), all.begin() + 1);
    return all;
  } else {
    return std::array<role_kind, 1>{R::kind};
  }
}

template <role_class R>
[[nodiscard]] constexpr bool serves(role_kind kind) {
  if constexpr (requires { R::stands_in_for.size(); })
    if (std::find(R::stands_in_for.begin(), R::stands_in_for.end(), kind) != R::stands_in_for.end())
      return true;
  constexpr auto all = kinds_of<R>();
  return std::find(all.begin(), all.end(), kind) != all.end();
}

/// The newest epoch of a group, as the roles that outlive epochs are told of it.
struct epoch_view {
  epoch_id number;
  std::vector<member> members;
  std::vector<member> observers;
  bool large = false;  ///< see limits::small_cluster_observers_max
};

/// A role of any class.
class any_role {
public:
  virtual ~any_role() = default;
  /// The kinds that it serves, its own first: the one whose key space in the journal it has.
  [[nodiscard]] virtual std::span<const role_kind> kinds() const = 0;
  [[nodiscard]] role_kind kind() const { return kinds().front(); }
  virtual void recover(const journal_view& saved) = 0;
  virtual void start() = 0;
  /// See `role_runner::adopt`.
  virtual void adopt(const epoch_view& newest) = 0;
  /// False where the role does not handle this type of message.
  [[nodiscard]] virtual bool on(node_id from, const box& message) = 0;
  virtual void on_timer(timer_tag tag) = 0;
  virtual void on_rows(journal_rows rows) = 0;
  /// The invariants of the role's own state hold between two calls, or an ENSURE fails. It may walk all that the role
  /// has: called where roles are tested, not in production.
  virtual void verify() const = 0;
  /// What the calls above asked for; the driver runs and empties it after each of them.
  [[nodiscard]] virtual effects& out() = 0;

  /// Makes an actor of a role of this class (actors/shell/role_spawner.hpp); null: the simulator only.
  [[nodiscard]] virtual const role_spawner* spawner() const = 0;
};

/// Who a running role is: stamped on what it sends, compared with what it receives.
struct role_identity {
  role_address at;
  origin self;
  std::vector<member> members;                      ///< empty before founding: any node's messages pass
  std::optional<epoch_view> newest = std::nullopt;  ///< for `adopt`
};

/// Runs roles: as CAF actors in a process, as plain objects in the simulator. One per node.
class role_runner {
public:
  virtual ~role_runner() = default;
  /// Takes the role over: calls start, then hands it its messages, timers and rows until the process ends.
  /// \pre it has recovered.
  virtual void run(std::unique_ptr<any_role> role, const role_identity& identity) = 0;
  /// A role that runs belongs to other members now, since the cluster was founded or an epoch began: from here on it takes
  /// what these send it, and is told of the newest epoch.
  virtual void adopt(const role_identity& identity) = 0;
  /// The group needs the roles of all epochs below this one no more, here or anywhere: they end, and what they have saved
  /// goes. Repeating it is harmless.
  virtual void retire(group_id group, epoch_id below) = 0;
  /// The node has another number from now on: it ends, and starts again.
  virtual void restart() = 0;
};

}  // namespace quorate
