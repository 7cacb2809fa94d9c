// SPDX-License-Identifier: BSD-3-Clause
// A handler's map or value, checked against the group's record of its type and against its split rule.
#pragma once

#include "runtime/framework/replicated/collection.hpp"
#include "runtime/framework/schema/stored_type.hpp"

namespace quorate::detail {

/// Its text is the same on all replicas that run one program.
class wrong_stored_type : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

/// The checks begin at feature level 10. A function throws wrong_stored_type if one fails, which rejects the message.
/// Invariant: a value that it returns was stored with a type whose meaning `type` keeps, or before any type was recorded.
class typed_collection {
public:
  /// `type` has no conversions; those come from the class's `stored`.
  typed_collection(collection rows, type_getter type, bool is_map)
      : rows_(std::move(rows)), type_(type), is_map_(is_map) {}

  /// These two return the stored bytes, for `current_form`.
  [[nodiscard]] std::optional<std::string> get(std::string_view key) const;
  [[nodiscard]] collection::entries scan(std::string_view prefix, std::string_view from,
                                         const std::optional<std::string>& to, std::size_t limit,
                                         bool reverse) const;
  /// Converts a value of an earlier type in place. Returns false, with the cause, if the type would misread it.
  [[nodiscard]] bool current_form(std::string& stored, std::string& cause) const;

  /// It records the type, and keeps the stored value's fields that the type does not know.
  void put(std::string_view key, std::string value);
  void erase(std::string_view key);
  void erase_range(std::string_view from, const std::optional<std::string>& to);

  [[nodiscard]] const collection& rows() const { return rows_; }

private:
  [[nodiscard]] stored_place place() const;
  [[nodiscard]] std::string subject() const;
  /// Returns the type with its conversions, after checking it once.
  const stored_type& checked_type() const;  // NOLINT(modernize-use-nodiscard): it also serves as the check
  void look_up_record(const stored_type& type) const;
  /// Returns null for an entity's data, outside keyspaces, and if the class has no such rule.
  [[nodiscard]] const collection_split* split_rule() const;
  void check_routing_key(std::string_view key) const;

  collection rows_;
  type_getter type_;
  bool is_map_;
  mutable const stored_type* checked_ = nullptr;
  mutable std::optional<type_record> record_;  ///< unset below level 10
};

}  // namespace quorate::detail
