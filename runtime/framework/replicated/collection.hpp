// SPDX-License-Identifier: BSD-3-Clause
// The rows of one map or value of a replicated actor: the non-template part of quorate/state.hpp.
#pragma once

#include "runtime/framework/replicated/handler_level.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::detail {

/// Maps encoded keys to encoded values. A row's key is the actor's name, a zero byte, the kind, the encoded
/// name of the collection, and the encoded key. Reads skip the rows that handler_call::is_foreign names.
class collection {
public:
  enum class kind : char { map = 'm', value = 'v' };
  using entries = std::vector<std::pair<std::string, std::string>>;

  collection(const handler_call& call, kind what, std::string_view name);
  /// One of the call's entity. Its rows have 'e' and the encoded key of the message in front of the kind.
  /// \pre the call has a key
  [[nodiscard]] static collection of_entity(const handler_call& call, kind what, std::string_view name);
  /// Erases all collections of the call's entity. \pre the call is a command, and has a key
  static void clear_entity(const handler_call& call);
  /// Returns the lowest key from `from` on for which the call's actor stores anything.
  [[nodiscard]] static std::optional<std::string> first_entity(const handler_call& call,
                                                               std::string_view from);

  /// What the rows of one of an actor's own collections begin with, and what those of all its entities do.
  [[nodiscard]] static std::string prefix_of(std::string_view actor, kind what, std::string_view name);
  [[nodiscard]] static std::string entities_of(std::string_view actor);
  /// The same for the task queues of a workflow. As for an entity, the encoded key follows.
  [[nodiscard]] static std::string queues_of(std::string_view actor);

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const;
  /// Returns up to `limit` entries whose keys start with `prefix` and lie in [from, to).
  [[nodiscard]] entries scan(std::string_view prefix, std::string_view from,
                             const std::optional<std::string>& to, std::size_t limit, bool reverse) const;

  /// \pre the call is a command
  void put(std::string_view key, std::string value) const;
  void erase(std::string_view key) const;
  void erase_range(std::string_view from, const std::optional<std::string>& to) const;

  /// Throws a std::runtime_error which says that the stored data does not have the requested type.
  [[noreturn]] void throw_wrong_type() const;
  /// The same, with the text of the entry's key and the cause. Both may be empty.
  [[noreturn]] void throw_wrong_type(std::string_view entry, std::string_view cause) const;
  [[nodiscard]] const handler_call& call() const { return *call_; }
  [[nodiscard]] bool is_of_entity() const { return name_at_ != call_->actor.size() + 2; }
  /// A zero byte in it is escaped.
  [[nodiscard]] std::string_view name() const {
    return std::string_view{prefix_}.substr(name_at_, prefix_.size() - name_at_ - 2);
  }

private:
  [[nodiscard]] std::string row(std::string_view key) const;

  const handler_call* call_;
  std::string prefix_;
  std::size_t name_at_;  ///< in `prefix_`
};

/// Returns the key of a message that a map's encoded key begins with, or nothing if that has another form.
[[nodiscard]] std::optional<std::string> leading_message_key(std::string_view encoded,
                                                             collection_split::key_form form);

}  // namespace quorate::detail
