// SPDX-License-Identifier: BSD-3-Clause
// A chat room is an entity. It numbers each message and publishes it as an event, which browsers follow.
#pragma once
#include <quorate/quorate.hpp>

namespace chat {

/// The sender chooses `id`, and keeps it when it sends the message again.
struct Post {
  std::string room, id, text;
  QUORATE_FIELDS(Post, room, id, text)
};
/// `author` is empty while access control is off.
struct Posted {
  std::int64_t number = 0;
  std::string author, text;
  QUORATE_FIELDS(Posted, number, author, text)
};

}  // namespace chat

QUORATE_MESSAGES(chat::Post, chat::Posted)

namespace chat {

struct rooms {
  static constexpr std::string_view keyspace = "chat";
  static std::string key(const Post& post) { return post.room; }

  /// Returns the message's number in its room.
  std::int64_t on(const Post& post, quorate::state& state) const {
    if (post.id.empty() || post.id.size() > 64 || post.text.empty() || post.text.size() > 4'000)
      throw quorate::rejection{"A message needs an ID of 1 to 64 bytes and a text of 1 to 4,000 bytes."};
    // The node sets the caller, so a member cannot post under another name.
    const auto caller = state.caller();
    const auto author = caller.what == quorate::caller_info::kind::user ? caller.name : "";
    // Each author has separate IDs, so one cannot suppress another's message. Names have no line breaks.
    const auto id = author + '\n' + post.id;
    auto numbers = state.entity().map<std::string, std::int64_t>("numbers");
    if (const auto known = numbers.get(id))
      return *known;
    auto count = state.entity().value<std::int64_t>("count");
    const auto number = count.get_or() + 1;
    count.put(number);
    numbers.put(id, number);
    state.publish(Posted{number, author, post.text});
    return number;
  }
};

inline std::vector<quorate::replicated_actor> actors() {
  return {quorate::replicate<rooms, Post>("rooms")};
}

}  // namespace chat
