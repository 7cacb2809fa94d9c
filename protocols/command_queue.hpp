// SPDX-License-Identifier: BSD-3-Clause
// Commands that wait for a batch.
#pragma once

#include "actors/command.hpp"
#include "actors/ensure.hpp"
#include "actors/limits.hpp"
#include "protocols/messages.hpp"

#include <algorithm>
#include <deque>
#include <set>
#include <vector>

namespace quorate {

/// A command on its way into a batch.
struct queued {
  command what;
  bool in_doubt = false;  ///< it may have been ordered already: cannot be taken back
  node_id handed_by{};    ///< the member whose proposer waits to hear that it is chosen; 0: none
};

/// Commands that wait for a batch, in the order in which they came.
class command_queue {
public:
  [[nodiscard]] bool empty() const { return list_.empty(); }
  [[nodiscard]] std::size_t size() const { return list_.size(); }
  /// In a batch, of all of them.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  void push(queued&& one) {
    bytes_ += one.what.size();
    list_.push_back(std::move(one));
  }
  void push(const queued& one) { push(queued{one}); }
  /// Removes every command for which `matches` returns true.
  template <class Predicate>
  void erase_if(Predicate matches) {
    std::erase_if(list_, [&](const queued& q) {
      if (!matches(q))
        return false;
      bytes_ -= q.what.size();
      return true;
    });
  }
  [[nodiscard]] const std::deque<queued>& list() const { return list_; }
  /// Those that were on their way go first again.
  void put_back(std::vector<queued>&& commands, bool in_doubt) {
    for (auto it = commands.rbegin(); it != commands.rend(); ++it) {
      it->in_doubt = it->in_doubt || in_doubt;
      bytes_ += it->what.size();
      list_.push_front(std::move(*it));
    }
  }
  /// As many as one batch takes. \pre not empty
  [[nodiscard]] std::vector<queued> take_batch() {
    std::vector<queued> result;
    result.reserve(std::min(list_.size(), limits::batch_commands_max));
    std::size_t bytes = 0;
    while (!list_.empty() && result.size() < limits::batch_commands_max) {
      const auto size = list_.front().what.size();
      if (!result.empty() && bytes + size > limits::batch_bytes_max)
        break;
      bytes += size;
      result.push_back(std::move(list_.front()));
      list_.pop_front();
    }
    bytes_ -= bytes;
    return result;
  }
  /// Takes back those of the asked that have never left. `each_batch` calls its argument for each list of commands that has:
  /// the same command may have been proposed twice, and one copy that has left speaks for all.
  template <class EachBatch>
  [[nodiscard]] proposal_withdrawn take_back(const withdraw_proposal& msg, EachBatch each_batch) {
    std::set<command_id> asked(msg.ids.begin(), msg.ids.end());
    each_batch([&](const std::vector<queued>& commands) {
      for (const auto& q : commands)
        asked.erase(q.what.id);
    });
    for (const auto& q : list_)
      if (q.in_doubt)
        asked.erase(q.what.id);
    proposal_withdrawn answer{{}, msg.id};
    std::erase_if(list_, [&](const queued& q) {
      if (!asked.contains(q.what.id))
        return false;
      bytes_ -= q.what.size();
      answer.ids.push_back(q.what.id);
      return true;
    });
    return answer;
  }
  void verify() const {
    std::size_t bytes = 0;
    for (const auto& q : list_)
      bytes += q.what.size();
    QUORATE_ENSURE(bytes == bytes_, "a queue counts " + std::to_string(bytes_) + " bytes of commands, and " +
                                        std::to_string(bytes) + " wait");
  }

private:
  friend struct testing::spoil<command_queue>;

  std::deque<queued> list_;
  std::size_t bytes_ = 0;
};

/// The bytes of a batch of these. \pre not empty
[[nodiscard]] inline payload encode(const std::vector<queued>& commands) {
  std::vector<const command*> list;
  list.reserve(commands.size());
  for (const auto& q : commands)
    list.push_back(&q.what);
  return encode_commands(list);
}

}  // namespace quorate
