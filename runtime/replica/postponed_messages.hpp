// SPDX-License-Identifier: BSD-3-Clause
// The messages that a replica cannot handle while a batch is running.
#pragma once

#include "actors/outbox.hpp"
#include "runtime/messages/client_traffic.hpp"
#include "runtime/messages/clock_messages.hpp"
#include "sync/messages.hpp"

#include <set>
#include <utility>
#include <variant>

namespace quorate {

/// They wait for the end of that batch, never for the backlog. All other messages and timers are handled at once.
///
/// | message                               | why it waits                                   | at the limit |
/// |---------------------------------------|------------------------------------------------|--------------|
/// | submission, client_submission         | the sessions may have its outcome              | dropped      |
/// | client_withdrawal                     | it must follow its submission                  | dropped      |
/// | node_command                          | a clock step must not overtake a lease renewal | dropped      |
/// | fetch_log                             | it may offer the store's files                 | dropped      |
/// | begin_other, other_whole, journal_rows | they replace or repair the state              | kept         |
///
/// Invariant: they keep their order.
class postponed_messages {
public:
  using message = std::variant<submission, client_submission, client_withdrawal, node_command, fetch_log,
                               begin_other, other_whole, journal_rows>;
  using list = std::vector<std::pair<node_id, message>>;
  static constexpr std::size_t bytes_max = 2 * limits::client_bytes_max;

  template <class Message>
  void add(node_id from, Message msg) {
    if (!one_of<Message, begin_other, other_whole, journal_rows> && bytes_ > bytes_max)
      return;
    bytes_ += sizeof(list::value_type);
    if constexpr (one_of<Message, submission, client_submission>) {
      commands_ += msg.commands.size();
      for (const auto& c : msg.commands)
        bytes_ += sizeof(c) + c.size();
    }
    list_.emplace_back(from, std::move(msg));
  }

  /// Removes these commands from the submissions of `from`, and returns those that it found.
  [[nodiscard]] std::vector<command_id> withdraw(node_id from, const std::vector<command_id>& ids) {
    const std::set<command_id> wanted{ids.begin(), ids.end()};
    std::vector<command_id> found;
    const auto is_wanted = [&](const command& c) {
      if (!wanted.contains(c.id))
        return false;
      found.push_back(c.id);
      bytes_ -= sizeof(c) + c.size();
      return true;
    };
    for (auto& [sender, msg] : list_)
      if (auto* held = std::get_if<submission>(&msg); held != nullptr && sender == from)
        commands_ -= std::erase_if(held->commands, is_wanted);
    bytes_ -= sizeof(list::value_type) * std::erase_if(list_, [](const auto& one) {
                const auto* held = std::get_if<submission>(&one.second);
                return held != nullptr && held->commands.empty();
              });
    return found;
  }

  [[nodiscard]] list take() { return std::exchange(*this, {}).list_; }
  [[nodiscard]] bool empty() const { return list_.empty(); }
  [[nodiscard]] std::size_t commands() const { return commands_; }

private:
  list list_;
  std::size_t bytes_ = 0;
  std::size_t commands_ = 0;
};

}  // namespace quorate
