// SPDX-License-Identifier: BSD-3-Clause
// The time, timers, messages and events of one invocation of a command's handler.
// Internal header: it may change in any release.
#pragma once

#include "runtime/effects/effect_tables.hpp"
#include "runtime/replicated/handler_effects.hpp"

namespace quorate {

/// The group that a machine runs in.
struct group_location {
  std::string keyspace = {};  ///< empty: group 0
  std::uint32_t shard = 0;
  std::uint32_t shards = 1;

  [[nodiscard]] bool holds(const effect_wire::Address& address) const;
  /// Returns a number that differs between groups, and is not 0.
  [[nodiscard]] std::uint64_t mixed_with(std::uint64_t first, std::uint64_t second) const;
};

/// Rejects a message with another code than a `rejection` has.
class effect_refused : public std::runtime_error {
public:
  effect_refused(errc why, const std::string& text) : std::runtime_error(text), code(why) {}
  errc code;
};

/// Gives the group its first source, which `seed` makes differ from that of a predecessor.
void ensure_letter_source(effect_tables& tables, const group_location& from, std::uint64_t seed);
/// Appends a letter to the inbox or the outbox. `seed` is for `ensure_letter_source`.
void post_letter(effect_tables& tables, const group_location& from, effect_wire::Letter letter,
                 std::uint64_t seed);

/// Touches the state only when the handler uses an effect, so other handlers write what they did before level 6.
class command_effects final : public handler_effects {
public:
  struct cause {
    std::uint64_t time_ms = 0;
    std::uint64_t identity = 0;  ///< unique in the group, and independent of the position in the batch
    bool is_client = false;
    principal_view who = {};  ///< of a client's command
  };

  /// `rows` is the invocation's undo layer.
  command_effects(machine_state& rows, const group_location& at, const cause& why)
      : rows_(rows), at_(at), cause_(why) {}

  /// Call it when the handler has returned.
  void save();

  void require_level() override;
  [[nodiscard]] std::int64_t now_ms() override;
  [[nodiscard]] prng& random() override;
  void schedule(const handler_call& by, std::string_view name, std::int64_t due_ms,
                outgoing_message message) override;
  bool cancel(const handler_call& by, std::string_view name) override;
  void cancel_all(const handler_call& by) override;
  void send(const handler_call& by, outgoing_message message) override;
  void publish(const handler_call& by, outgoing_message event) override;
  void fence(const handler_call& by, std::string_view singleton, std::uint64_t token) override;

private:
  [[nodiscard]] effect_tables& tables();
  [[nodiscard]] effect_wire::Address address_of(const handler_call& call) const;
  [[nodiscard]] std::string keyspace_for(const outgoing_message& message, std::string_view sender);
  /// Adds an effect of this size to the handler's, and checks their limits.
  void count_effect(std::size_t bytes);
  /// Checks the message and counts it.
  [[nodiscard]] effect_wire::Letter make_letter(effect_wire::Address to, outgoing_message message);

  machine_state& rows_;
  const group_location& at_;
  cause cause_;
  std::optional<effect_tables> tables_;
  std::optional<prng> random_;
  std::size_t count_ = 0;
  std::size_t bytes_ = 0;
};

/// The effects of a query: only the time.
class query_effects final : public handler_effects {
public:
  explicit query_effects(const store_view& rows) : rows_(rows) {}

  void require_level() override {}
  [[nodiscard]] std::int64_t now_ms() override;
  [[nodiscard]] prng& random() override { refuse(); }
  void schedule(const handler_call&, std::string_view, std::int64_t, outgoing_message) override { refuse(); }
  bool cancel(const handler_call&, std::string_view) override { refuse(); }
  void cancel_all(const handler_call&) override { refuse(); }
  void send(const handler_call&, outgoing_message) override { refuse(); }
  void publish(const handler_call&, outgoing_message) override { refuse(); }

private:
  [[noreturn]] static void refuse() { throw std::logic_error{"a query cannot have effects"}; }

  const store_view& rows_;
};

}  // namespace quorate
