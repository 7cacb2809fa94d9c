// SPDX-License-Identifier: BSD-3-Clause
// The generic CAF shell: runs a role class as a typed actor.
#pragma once

#include "actors/ensure.hpp"
#include "actors/gate.hpp"
#include "actors/role.hpp"
#include "actors/shell/alarm_clock.hpp"
#include "actors/shell/links.hpp"
#include "actors/shell/shard_clock.hpp"
#include "actors/shell/type_ids.hpp"
#include "actors/step_text.hpp"
#include "actors/timers.hpp"

#include <caf/scheduled_actor.hpp>
#include <caf/typed_actor.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <algorithm>
#include <array>
#include <atomic>
#include <deque>
#include <optional>
#include <set>
#include <type_traits>
#include <utility>

namespace quorate {

/// The journal's actor: `journal_write` in, `journal_done` back to the role once durable.
using journal_actor = caf::typed_actor<caf::result<void>(journal_write)>;
/// Reads saved rows without blocking the asker: `journal_fetch` in, `journal_rows` back to the role.
using row_reader_actor = caf::typed_actor<caf::result<void>(journal_fetch)>;

/// Lets an actor drop what it does not understand without an answer, and outlive errors that others send.
/// CAF's defaults answer such a message with an error, and an error ends whoever gets it: one message that
/// went astray would leave its sender without that role, and nobody would be told.
void ignore_unexpected_messages(caf::scheduled_actor* self);

/// A message that may be handed to its role as one with those of its kind that wait right behind it. On an event loop they are: where many have each said a
/// little, the role does once what it would do for each of them. Everywhere else the role sees each by itself.
template <class M>
concept joins = requires(M& first, M next) {
  first.join(std::move(next));
  first.full();  // then it waits for no others
};

/// What all shells of a node share.
class shell_environment {
public:
  std::shared_ptr<quorate::links> links;
  journal_actor journal;
  row_reader_actor rows;
  /// Null under a deterministic scheduler: then CAF's own clock wakes the roles, and nothing lazy is
  /// gathered.
  std::shared_ptr<alarm_clock> alarms;
  /// Whether the log takes severity::trace: then each step of each role is logged, in the words of step_text.hpp. Else
  /// nothing of that is put together.
  std::atomic<bool> trace = false;
  /// Each role checks its invariants after each of its steps: for tests.
  bool verify = false;
  /// One line for the log; `log_prefix` is e.g. "acceptor g0 e0".
  std::function<void(severity, std::string_view log_prefix, const std::string& line)> log;
  /// What roles measure. Null: nothing is kept.
  std::function<void(const measure_effect&)> measure = {};
  /// How far batches are. Null: nobody wants to know.
  std::function<void(const mark_effect&, time_point now)> mark = {};
  /// Returns the calendar time since 1970 for a value of the actor system's clock. Null: the system's clock.
  std::function<duration(time_point now)> wall_clock = {};
  /// A role cannot go on: ends the process with this message. Crash is the only recovery there is.
  std::function<void(const std::string& message)> fatal;
  std::uint64_t seed = 1;        ///< for the roles' randomness
  std::set<role_kind> detached;  ///< roles that may block, and so get a thread of their own
  /// In shards, the `detached` roles run on these shared threads instead.
  std::map<role_kind, caf::execution_unit*> pools;
  /// What the roles of one shard share.
  struct shard_context {
    std::shared_ptr<shard_clock> clock;
    std::uint64_t start = 0;                ///< differs each time that the shard starts in this process
    std::shared_ptr<const void> kept = {};  ///< its store
  };
  /// Read when a role is spawned. Only the actor that spawns roles may use it.
  std::map<group_id, shard_context> shards;
  /// Runs all other roles, where it is set: the network's event loop (io_bound.hpp). Null: CAF's scheduler.
  caf::execution_unit* loop = nullptr;
  /// What the roles point to: it lives as long as any of them. An actor that was told to exit may still
  /// handle what it had fetched from its mailbox before.
  std::vector<std::shared_ptr<const void>> kept;
};

namespace detail {

struct no_message {};
/// The first of these that joins.
template <class... Ms>
struct joined_of {
  using type = no_message;
};
template <class M, class... Ms>
struct joined_of<M, Ms...> {
  using type = std::conditional_t<joins<M>, M, typename joined_of<Ms...>::type>;
};
template <class... Ms>
struct joined_of<messages<Ms...>> : joined_of<Ms...> {};

template <class Handles>
struct interface_of;
template <class... Ms>
struct interface_of<messages<Ms...>> {
  template <class M>
  static consteval bool numbered() {
    static_assert(caf::has_type_id_v<M>,
                  "the message type M, named below, has no CAF number: add it to a block with "
                  "CAF_ADD_TYPE_ID, in a header that this file includes");
    return true;
  }
  static_assert((numbered<Ms>() && ...));
  using type = caf::typed_actor<caf::result<void>(origin, Ms)..., caf::result<void>(journal_done),
                                caf::result<void>(journal_rows), caf::result<void>(start_role),
                                caf::result<void>(role_alarm), caf::result<void>(role_identity)>;
};

}  // namespace detail

/// The typed interface of a role class: one signature per message that it handles.
template <class R>
using actor_of = typename detail::interface_of<typename R::handles>::type;

/// The part of a shell that does not depend on the role: runs effects, keeps timers.
class shell_core : public effect_driver {
public:
  shell_core(caf::scheduled_actor* self, std::unique_ptr<any_role> role,
             std::shared_ptr<shell_environment> environment, const role_identity& identity);

  /// Before anything else; does nothing the second time. A role starts with `start_role`, or with a message
  /// of a neighbour that was told earlier.
  void start();
  /// See `role_runner::adopt`.
  void adopt(const role_identity& identity);
  /// True where a message of this origin counts.
  [[nodiscard]] bool accepts(const origin& from, std::size_t wire_size);
  /// Before and after each call of the role.
  void before();
  void after();
  /// A line of the trace, where there is one.
  template <class Words>
  void trace(Words words) {
    if (environment_->trace) [[unlikely]]
      environment_->log(severity::trace, place_, words());
  }
  void durable(const journal_done& done);
  void alarmed(time_point at);
  /// Sets the alarm for the next timer, unless the role's group is asleep.
  void schedule();

  void write(std::vector<journal_op> ops, bool sync, std::uint64_t ticket) override;
  void write_collected() override;
  [[nodiscard]] bool await_writes() override;
  void send(send_effect&& effect) override;
  void set_timer(const timer_effect& effect) override;
  void cancel_timer(const cancel_effect& effect) override;
  void read(read_effect&& effect) override;
  void note(note_effect&& effect) override;
  void measure(const measure_effect& effect) override;
  void mark(const mark_effect& effect) override;
  [[nodiscard]] bool marks() const override { return environment_->mark != nullptr && !in_shard(); }

  /// Turns a box into a CAF message with our origin in front; set by the typed shell.
  virtual caf::message to_message(box& message) = 0;

protected:
  any_role& role() { return *role_; }
  const origin& stamp() const { return identity_.self; }
  /// Whether this message of the node's own waits for others of its kind.
  [[nodiscard]] bool may_join(const origin& from) const {
    return environment_->loop != nullptr && from.node == identity_.self.node;
  }
  /// Has this actor's `start_role` handled behind all that waits for it now.
  void come_back();

private:
  [[nodiscard]] bool in_shard() const { return identity_.at.group != group_id{0}; }
  /// The node's time: of alarms and lazy saves.
  [[nodiscard]] time_point now() const;
  /// The group's time: of the role and its timers.
  [[nodiscard]] time_point role_now() const { return clock_ ? clock_->now() : now(); }
  void wake_up();
  void hand_over(std::vector<journal_op> ops, bool sync, std::uint64_t ticket, bool is_awaited = false);

  caf::scheduled_actor* self_;
  std::unique_ptr<any_role> role_;
  std::shared_ptr<shell_environment> environment_;
  role_identity identity_;
  std::string place_;
  quorate::gate gate_;
  origin_filter filter_;
  quorate::prng prng_;
  std::shared_ptr<const shard_clock> clock_;  ///< null if the role never sleeps
  timers timers_;
  timers alarms_;  ///< in the node's time
  std::optional<time_point> scheduled_;
  time_point woken_at_{};         ///< in the group's time
  time_point probed_at_{};        ///< when it was last measured how late it is woken
  std::vector<journal_op> lazy_;  ///< that rides with the next sync
  std::size_t lazy_bytes_ = 0;
  std::optional<time_point> lazy_until_;
  bool started_ = false;
};

/// The state of a role's actor.
template <class R, class Host>
class shell : public shell_core {
public:
  using interface = actor_of<R>;
  static inline const char* name = "role";

  shell(typename interface::pointer self, std::unique_ptr<any_role> role,
        std::shared_ptr<shell_environment> environment, const role_identity& identity)
      : shell_core(self, std::move(role), std::move(environment), identity) {}

  typename interface::behavior_type make_behavior() {
    return behavior(static_cast<typename R::handles*>(nullptr));
  }

  caf::message to_message(box& message) override { return convert(message, typename R::out::sends{}); }

private:
  template <class... Ms>
  typename interface::behavior_type behavior(messages<Ms...>*) {
    return {handler<Ms>()...,
            [this](const journal_done& done) {
              handle_joined();
              durable(done);
            },
            [this](const journal_rows& rows) {
              handle_joined();
              trace([&] { return step_text::got(rows); });
              before();
              role().on_rows(rows);
              after();
            },
            [this](const start_role&) {
              start();
              handle_joined();
              schedule();
            },
            [this](const role_alarm& alarm) {
              handle_joined();
              alarmed(alarm.at);
            },
            [this](const role_identity& who) {
              handle_joined();
              adopt(who);
            }};
  }

  template <class M>
  auto handler() {
    if constexpr (joins<M>)
      return [this](const origin& from, M& message) {
        if (!may_join(from)) {
          take(from, message);
        } else if (!accepts(from, 0)) {
          return;
        } else if (joined_) {
          joined_->second.join(std::move(message));
        } else {
          joined_.emplace(from, std::move(message));
          come_back();
        }
        if (joined_ && joined_->second.full())
          handle_joined();
      };
    else
      return [this](const origin& from, const M& message) { take(from, message); };
  }
  template <class M>
  void take(const origin& from, const M& message) {
    handle_joined();
    if (accepts(from, from.node == stamp().node ? 0 : wire_size(message)))
      handle(from, message);
  }
  template <class M>
  void handle(const origin& from, const M& message) {
    trace([&] { return step_text::took(from.node, type_of<M>()->text(&message)); });
    before();
    auto& host = static_cast<Host&>(role());
    host.typed_out().set_sender(from.address());
    host.role().on(from.node, message, host.typed_out());
    after();
  }
  /// Before anything else that comes: the order stays.
  void handle_joined() {
    if constexpr (!std::is_same_v<joined, detail::no_message>)
      if (const auto all = std::exchange(joined_, std::nullopt))
        handle(all->first, all->second);
  }

  template <class... Ms>
  caf::message convert(box& message, messages<Ms...> sent) {
    using converter = caf::message (*)(const origin&, box&);
    static constexpr std::array<converter, sizeof...(Ms)> converters{&convert_one<Ms>...};
    const auto types = types_of(sent);
    const auto found = std::ranges::find(types, &message.type());
    QUORATE_ENSURE(found != types.end(), "a role sends a message that it does not name");
    return converters.at(static_cast<std::size_t>(found - types.begin()))(stamp(), message);
  }
  template <class M>
  static caf::message convert_one(const origin& from, box& message) {
    return caf::make_message(from, message.take<M>());
  }

  using joined = typename detail::joined_of<typename R::handles>::type;
  std::optional<std::pair<origin, joined>> joined_;
};

}  // namespace quorate
