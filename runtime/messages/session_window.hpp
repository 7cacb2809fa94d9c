// SPDX-License-Identifier: BSD-3-Clause
// A session with the log, as whoever has opened it sees it: an edge of a node, or an external client.
#pragma once

#include "actors/bytes.hpp"
#include "actors/command.hpp"
#include "actors/ensure.hpp"

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

namespace quorate {

/// The commands of one session that have no outcome yet, by sequence. The replicas remember a window of sequences behind the
/// oldest of them; so no more than `span_max` lie between the oldest and the newest.
/// Invariant: sequences are given once each, in order; `done_below` never goes back.
/// Source: D. Ongaro, "Consensus: Bridging Theory and Practice" (2014), section 6.3.
///
/// An Entry has a `command what`.
template <class Entry>
class session_window {
public:
  explicit session_window(std::uint64_t span_max) : span_max_(span_max) {}

  /// The command that opens a session, under a nonce that nobody else uses. Said again, it asks for the same session.
  [[nodiscard]] static command opening(std::uint64_t nonce) {
    command c;
    c.kind = command_kind::open_session;
    c.id = {session_id{0}, sequence{nonce}};
    return c;
  }
  /// Takes the outcome of an opening; of another nonce than `nonce` where one is given, it is nobody's. \returns whether the
  /// session is open now and was not before
  [[nodiscard]] bool opened_by(const outcome& result, std::optional<std::uint64_t> nonce = std::nullopt) {
    byte_reader in{result.body.view()};
    const session_id opened{in.little<std::uint64_t>()};
    if (is_open() || (nonce && result.id.number.value != *nonce) || result.code != errc::ok || !in.ok())
      return false;
    session_ = opened;
    first_ = 0;
    return true;
  }
  /// It has expired, or is given up. \pre no command is left
  void close() {
    QUORATE_ENSURE(empty(), "a session is closed while commands wait for outcomes");
    slots_.clear();
    session_ = session_id{};
  }

  [[nodiscard]] bool is_open() const { return session_ != session_id{}; }
  [[nodiscard]] session_id id() const { return session_; }
  [[nodiscard]] bool has_room() const { return slots_.size() < span_max_; }
  /// Commands without outcome.
  [[nodiscard]] std::size_t size() const { return open_; }
  [[nodiscard]] bool empty() const { return open_ == 0; }
  /// Everything below has its outcome, and is not asked for again.
  [[nodiscard]] std::uint64_t done_below() const { return first_; }

  /// Gives the command its id and what lies behind it. \pre is_open(), has_room()
  Entry& add(Entry&& entry) {
    QUORATE_ENSURE(is_open() && has_room(), "a command is added to a session that has no room");
    entry.what.id = {session_, sequence{first_ + slots_.size()}};
    entry.what.done_below = first_;
    slots_.emplace_back(std::move(entry));
    ++open_;
    return slots_.back().entry;
  }
  /// Null where the command is of another session, or has its outcome.
  [[nodiscard]] Entry* find(const command_id& id) {
    return id.session == session_ ? find(id.number) : nullptr;
  }
  [[nodiscard]] Entry* find(sequence number) {
    if (number.value < first_ || number.value - first_ >= slots_.size())
      return nullptr;
    auto& one = slots_[number.value - first_];
    return one.open ? &one.entry : nullptr;
  }
  /// It has its outcome. References to it, and to those before it, end. \pre find(number) != nullptr
  void complete(sequence number) {
    auto& one = slots_.at(number.value - first_);
    QUORATE_ENSURE(one.open, "a command has two outcomes");
    one.open = false;
    // The oldest goes at once; another one may stay for long, and must not keep its bytes.
    if (number.value != first_)
      one.entry = {};
    --open_;
    if (!walking_)
      drop_completed();
  }
  /// All without outcome, the oldest first, while `f(Entry&)` returns true (or nothing). `f` may complete the one that it is
  /// called with, and no other.
  template <class F>
  void each(F f) {
    walking_ = true;
    for (auto& one : slots_) {
      if (!one.open)
        continue;
      if constexpr (std::is_same_v<decltype(f(one.entry)), bool>) {
        if (!f(one.entry))
          break;
      } else {
        f(one.entry);
      }
    }
    walking_ = false;
    drop_completed();
  }

  template <class F>
  void each(F f) const {
    for (const auto& one : slots_)
      if (one.open)
        f(one.entry);
  }

  /// What does not hold ends the process. `whose` begins the message.
  void verify(const std::string& whose) const {
    std::size_t open = 0;
    auto number = first_;
    for (const auto& one : slots_) {
      if (one.open) {
        ++open;
        const auto& what = one.entry.what;
        QUORATE_ENSURE(what.id == (command_id{session_, sequence{number}}),
                       whose + "command " + std::to_string(number) + " has another id: " + text(what.id));
        QUORATE_ENSURE(what.done_below <= first_,
                       whose + "command " + std::to_string(number) + " says that more is answered than is");
      }
      ++number;
    }
    QUORATE_ENSURE(open == open_, whose + "counts " + std::to_string(open_) +
                                      " commands of its session, has " + std::to_string(open));
    QUORATE_ENSURE(is_open() || open_ == 0, whose + "has numbered commands without a session");
    QUORATE_ENSURE(slots_.empty() || slots_.front().open, whose + "keeps commands that have their outcome");
    QUORATE_ENSURE(slots_.size() <= span_max_, whose + "has commands outside of its session's window");
  }

private:
  friend struct testing::spoil<session_window>;

  struct slot {
    explicit slot(Entry&& fresh) : entry(std::move(fresh)) {}
    Entry entry;
    bool open = true;
  };

  void drop_completed() {
    while (!slots_.empty() && !slots_.front().open) {
      slots_.pop_front();
      ++first_;
    }
  }

  std::uint64_t span_max_;
  session_id session_;  ///< 0: none
  std::deque<slot> slots_;
  std::uint64_t first_ = 0;  ///< sequence of the first slot
  std::size_t open_ = 0;
  bool walking_ = false;
};

}  // namespace quorate
