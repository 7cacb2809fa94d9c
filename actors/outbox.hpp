// SPDX-License-Identifier: BSD-3-Clause
// A role's ordered effects.
#pragma once

#include "actors/address.hpp"
#include "actors/message.hpp"
#include "actors/prng.hpp"

#include <optional>
#include <span>
#include <variant>
#include <vector>

namespace quorate {

/// A save that refers to a batch: its bytes are stored once per node, under the batch's id, as long as any
/// saved key refers to it.
struct batch_ref {
  batch_id id;
  payload body;
};

/// Store `value` under `key` of the role's own key space.
struct save_effect {
  std::string key;
  std::string value;
  std::optional<batch_ref> batch;
  bool lazy = false;  ///< holds nothing back; rides with the next sync
  bool soon = false;  ///< of a lazy one: goes to the journal at once, without a sync
};

/// Drop every key in [from, to).
struct erase_effect {
  std::string from;
  std::string to;
};

/// Send `message` to a role of each node in `to`.
struct send_effect {
  std::vector<node_id> to;
  box message;
  bool now = false;          ///< does not wait for earlier saves
  aim at = {};               ///< which group's and epoch's role; by default the sender's own
  bool after_write = false;  ///< see effects::send_box_once_written
};

struct timer_effect {
  timer_tag tag;
  duration after;
  bool is_alarm = false;  ///< see set_alarm
};

struct cancel_effect {
  timer_tag tag;
};

/// Read saved rows of the role's own key space without blocking it: answered by `journal_rows`.
struct read_effect {
  token id;
  std::string from;
  std::string to;  ///< exclusive
  std::size_t bytes_max = 0;
};

enum class severity : std::uint8_t { trace, debug, info, warning, error };

struct note_effect {
  severity level;
  std::string text;
};

/// For the metrics of the node, and the time line of its console. Nothing depends on it: whoever runs a role may leave it out.
struct measure_effect {
  enum class kind : std::uint8_t {
    event,  ///< this has happened
    time,   ///< this has taken so long
    level,  ///< this stands so now
  };
  kind what = kind::event;
  std::string_view name;  ///< a literal; runtime/observe/metric_names.cpp says what it means
  node_id about{};        ///< another node, where it is about one
  duration took{};
  std::uint64_t value = 0;
};

/// How far a batch is at a node.
enum class batch_stage : std::uint8_t {
  proposed,   ///< it has its commands, and is on its way to the others
  saving,     ///< its vote, or whatever counts as one, has gone to the journal
  saved,      ///< and is durable
  delivered,  ///< it is chosen, and all before it are
  executed,
};
inline constexpr std::size_t batch_stages = 5;

/// For slow requests and traces. Nothing depends on it, as with `measure_effect`.
struct mark_effect {
  batch_id id;
  batch_stage at = batch_stage::proposed;
  time_point when{};  ///< 0: now
};

using effect = std::variant<save_effect, erase_effect, send_effect, timer_effect, cancel_effect, read_effect,
                            note_effect, measure_effect, mark_effect>;

[[nodiscard]] std::string text(const effect& e);

/// A saved row, read back.
struct journal_row {
  std::string key;
  std::string value;
  std::optional<batch_ref> batch;
};

/// The answer to `outbox::read`, handed to the role that asked.
struct journal_rows {
  token id;
  std::vector<journal_row> rows;
  bool complete = true;  ///< false: cut at bytes_max, there is more
};

/// What a role wants to happen, in order. The driver (shell or simulator) runs it after each call of the
/// role. Not for direct use: a role sees it as `outbox<Messages it may send...>`.
class effects {
public:
  /// Store under the role's own key space. Everything sent or delivered later waits until this is durable.
  void save(std::string key, std::string value) {
    list_.emplace_back(save_effect{std::move(key), std::move(value), std::nullopt, false});
  }
  void save(std::string key, std::string value, batch_ref batch) {
    list_.emplace_back(save_effect{std::move(key), std::move(value), std::move(batch), false});
  }
  /// Store with the next sync; holds nothing back. Its loss must be re-derivable.
  void save_lazy(std::string key, std::string value) {
    list_.emplace_back(save_effect{std::move(key), std::move(value), std::nullopt, true});
  }
  void save_lazy(std::string key, std::string value, batch_ref batch) {
    list_.emplace_back(save_effect{std::move(key), std::move(value), std::move(batch), true});
  }
  /// Like `save_lazy`, but this and earlier lazy saves are written at once, so that they survive the death of
  /// the process. Nothing waits for that.
  void save_soon(std::string key, std::string value) {
    list_.emplace_back(save_effect{std::move(key), std::move(value), std::nullopt, true, true});
  }
  /// Drop all keys in [from, to).
  void erase(std::string from, std::string to) {
    list_.emplace_back(erase_effect{std::move(from), std::move(to)});
  }
  /// Answered by a `journal_rows` with the same token, at most `bytes_max` bytes but at least one row.
  void read(token id, std::string from, std::string to, std::size_t bytes_max) {
    list_.emplace_back(read_effect{id, std::move(from), std::move(to), bytes_max});
  }
  /// Fires once, `after` from now; setting a tag again replaces the earlier one.
  void set_timer(timer_tag tag, duration after) { list_.emplace_back(timer_effect{tag, after}); }
  /// A timer in the node's time, which also fires while the role's group is asleep. It does not wake the group.
  /// `cancel_timer` cancels it. \pre the tag is not used with `set_timer`
  void set_alarm(timer_tag tag, duration after) { list_.emplace_back(timer_effect{tag, after, true}); }
  void cancel_timer(timer_tag tag) { list_.emplace_back(cancel_effect{tag}); }
  /// One line per change of state; debug on the hot path.
  void note(severity level, std::string text) { list_.emplace_back(note_effect{level, std::move(text)}); }

  /// For metrics: that this has happened, how long it took, how it stands; see measure_effect. \pre `name` is a literal
  void count(std::string_view name, node_id about = {}) {
    list_.emplace_back(measure_effect{measure_effect::kind::event, name, about, {}, 1});
  }
  void count_time(std::string_view name, duration took, node_id about = {}) {
    list_.emplace_back(measure_effect{measure_effect::kind::time, name, about, took, 0});
  }
  void set_level(std::string_view name, std::uint64_t value) {
    list_.emplace_back(measure_effect{measure_effect::kind::level, name, {}, {}, value});
  }
  /// That a batch has got so far; see batch_stage. What is saved is marked by the gate.
  void mark(const batch_id& id, batch_stage at, time_point when = {}) {
    list_.emplace_back(mark_effect{id, at, when});
  }

  [[nodiscard]] time_point now() const { return now_; }
  /// Unlike `now`, this goes on while the role's group is asleep.
  [[nodiscard]] time_point node_now() const { return node_now_; }
  /// This node's calendar time since 1970. It may be wrong, and may jump in either direction.
  [[nodiscard]] duration wall_time() const { return wall_time_; }
  /// Which role of its node has sent the message that is being taken: with the node, the address of an answer. \pre in
  /// the `on` of a message
  [[nodiscard]] const role_address& sender() const { return sender_; }
  [[nodiscard]] quorate::prng& prng() { return *prng_; }

  // For drivers.
  [[nodiscard]] std::vector<effect>& list() { return list_; }
  [[nodiscard]] const std::vector<effect>& list() const { return list_; }
  void clear() { list_.clear(); }
  void set_now(time_point now) { now_ = node_now_ = now; }
  /// After `set_now`, for a group that can sleep.
  void set_node_now(time_point now) { node_now_ = now; }
  void set_wall_time(duration since_1970) { wall_time_ = since_1970; }
  void set_prng(quorate::prng& source) { prng_ = &source; }

  void set_sender(const role_address& sender) { sender_ = sender; }

  void send_box(std::vector<node_id> to, box message, bool now, const aim& at = {}) {
    list_.emplace_back(send_effect{std::move(to), std::move(message), now, at});
  }
  /// Sends once all earlier saves, also the lazy ones, would survive the death of the process. That needs no sync.
  void send_box_once_written(std::vector<node_id> to, box message) {
    list_.emplace_back(send_effect{std::move(to), std::move(message), true, {}, true});
  }

protected:
  effects() = default;
  ~effects() = default;
  effects(const effects&) = default;
  effects& operator=(const effects&) = default;

private:
  std::vector<effect> list_;
  time_point now_{};
  time_point node_now_{};
  duration wall_time_{};
  role_address sender_{};
  quorate::prng own_{};
  quorate::prng* prng_ = &own_;
};

template <class M, class... Ms>
concept one_of = (std::same_as<M, Ms> || ...);

/// The effects of a role that may send the messages `Ms`. Where a message goes within a node is decided by
/// its type: `destination_of`.
template <class... Ms>
class outbox : public effects {
public:
  using sends = messages<Ms...>;

  outbox() = default;
  outbox(const outbox&) = delete;
  outbox& operator=(const outbox&) = delete;

  /// Sends once every earlier save of this role is durable; loss is silence.
  template <class M>
  requires one_of<M, Ms...>
  void send(node_id to, M message) { send_box({to}, box::of(std::move(message)), false); }
  template <class M>
  requires one_of<M, Ms...>
  void send(std::span<const node_id> to, M message) {
    send_box({to.begin(), to.end()}, box::of(std::move(message)), false);
  }
  /// The same, to the role of another group or epoch than the sender's own.
  template <class M>
  requires one_of<M, Ms...>
  void send(const aim& at, node_id to, M message) { send_box({to}, box::of(std::move(message)), false, at); }
  template <class M>
  requires one_of<M, Ms...>
  void send(const aim& at, std::span<const node_id> to, M message) {
    send_box({to.begin(), to.end()}, box::of(std::move(message)), false, at);
  }
  /// Sends at once. Each use says why the message reveals nothing that is not durable.
  template <class M>
  requires one_of<M, Ms...>
  void send_now(node_id to, M message) { send_box({to}, box::of(std::move(message)), true); }
  template <class M>
  requires one_of<M, Ms...>
  void send_now(std::span<const node_id> to, M message) {
    send_box({to.begin(), to.end()}, box::of(std::move(message)), true);
  }
  template <class M>
  requires one_of<M, Ms...>
  void send_now(const aim& at, node_id to, M message) {
    send_box({to}, box::of(std::move(message)), true, at);
  }
};

/// The effects as text, one per line, without what is only measured: what tests compare and transcripts hold.
[[nodiscard]] std::string text(const effects& e);

}  // namespace quorate
