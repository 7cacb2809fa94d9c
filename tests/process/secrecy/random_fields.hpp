// SPDX-License-Identifier: BSD-3-Clause
// Fills any Protobuf message with the keys, leases and revisions of a limited user and of others.
#pragma once

#include "actors/prng.hpp"

#include <google/protobuf/message.h>

#include <array>
#include <set>
#include <span>
#include <string>
#include <string_view>

namespace quorate::testing::secrecy {

/// The limited user may grant these leases.
inline constexpr std::array<std::int64_t, 3> own_leases{1, 2, 3};
inline constexpr std::array<std::int64_t, 3> others_leases{11, 12, 13};
/// Another user has it in only one of the two stores.
inline constexpr std::int64_t one_sided_lease = 14;
/// Granted before access control was enabled. Each holds a key of another user.
inline constexpr std::array<std::int64_t, 2> unowned_leases{21, 22};
/// In seconds or milliseconds. Nothing expires during a test.
inline constexpr std::int64_t long_ttl = 3'600'000;

/// Whether the field is a kind of command or query that needs permission for all keys.
[[nodiscard]] bool needs_all_keys(const google::protobuf::FieldDescriptor& field);

/// Draws the values of one request after another. A field's name selects its pool; a field with an unfamiliar name
/// gets keys if it is a string, and all kinds of numbers otherwise.
class random_fields {
public:
  explicit random_fields(std::uint64_t seed) : random_(seed) {}

  /// Chooses the request's routing tag, how many of its fields are set, and how many of its keys are foreign.
  void begin_request();
  void fill(google::protobuf::Message& message, int depth = 0);

  [[nodiscard]] std::string key() { return key(foreign_percent_); }
  [[nodiscard]] std::string key(double foreign_percent);
  [[nodiscard]] std::string range_end();
  [[nodiscard]] std::string value();
  [[nodiscard]] std::int64_t lease();
  /// Never `one_sided_lease`, because a grant shows whether its ID is in use.
  [[nodiscard]] std::int64_t lease_to_grant();
  [[nodiscard]] std::int64_t revision();
  /// Such as "{a}". All keys of a request have it, so that they lie in one shard.
  [[nodiscard]] const std::string& tag() const { return tag_; }

  /// The leases drawn since `begin_request`.
  [[nodiscard]] const std::set<std::int64_t>& drawn_leases() const { return drawn_leases_; }

  void set_newest_revision(std::int64_t revision) { newest_revision_ = revision; }
  [[nodiscard]] std::int64_t newest_revision() const { return newest_revision_; }

  [[nodiscard]] bool chance(double percent) { return random_.chance(percent); }
  [[nodiscard]] std::uint64_t below(std::uint64_t bound) { return random_.below(bound); }
  template <class List>
  [[nodiscard]] auto one_of(const List& list) {
    return list[below(std::size(list))];
  }

private:
  using field = google::protobuf::FieldDescriptor;

  [[nodiscard]] const field& choose(const google::protobuf::OneofDescriptor& group);
  [[nodiscard]] double percent_set(const field& f) const;
  void set(google::protobuf::Message& message, const field& f, int depth);
  [[nodiscard]] std::string text_for(const field& f, int depth);
  [[nodiscard]] std::int64_t number_for(const field& f);
  [[nodiscard]] std::string tagged(std::span<const std::string_view> pool);

  prng random_;
  std::string tag_ = "{a}";
  double foreign_percent_ = 0;
  double set_percent_ = 0;
  std::int64_t newest_revision_ = 1;
  std::set<std::int64_t> drawn_leases_;
};

}  // namespace quorate::testing::secrecy
