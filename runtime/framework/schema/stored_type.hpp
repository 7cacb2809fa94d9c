// SPDX-License-Identifier: BSD-3-Clause
// A type of this program, and its check against the type that a group has recorded for a map, a value or an event.
#pragma once

#include "actors/state_machine.hpp"

#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate {

namespace schema_wire {
class Shape;
}

/// The feature level from which a cluster records types, and its handlers refuse what they would misread.
inline constexpr std::uint32_t schema_level = 10;

/// Where an actor keeps data of a type. The characters are stored.
enum class stored_place : char {
  entity_value = 'V',
  entity_map = 'M',
  own_value = 'v',
  own_map = 'm',
  event = 'e'
};

/// There is one for each C++ type. That of a map has the key and the value. Thread-safe.
class stored_type {
public:
  /// Converts an encoded value of an earlier type. Returns nothing if it is malformed.
  using conversion = std::optional<std::string> (*)(std::string_view);

  stored_type(schema_wire::Shape shape, std::vector<conversion> conversions);
  stored_type(const stored_type&) = delete;
  stored_type& operator=(const stored_type&) = delete;
  ~stored_type();

  [[nodiscard]] const schema_wire::Shape& shape() const;
  [[nodiscard]] std::uint64_t hash() const;
  /// One for each earlier generation, oldest first.
  [[nodiscard]] const std::vector<conversion>& conversions() const;
  /// Returns an encoded value as it is stored.
  [[nodiscard]] std::string tagged(std::string value) const;
  /// The inverse, for any generation. Returns nothing if it is a later one, or its conversion fails.
  [[nodiscard]] std::optional<std::string> in_current_generation(std::string_view stored) const;

private:
  friend class type_record;
  struct parts;
  std::unique_ptr<parts> parts_;
};

/// Types are described at their first use, which may need CAF's types and Protobuf's descriptors.
using type_getter = const stored_type& (*)();

/// The result of comparing a type with what a group has recorded for one name.
/// Invariant: it depends only on the state and the type, although the comparisons are cached.
class type_record {
public:
  /// Reads one row. `rows` is the state of the actors' service.
  type_record(const store_view& rows, std::string_view actor, stored_place place, std::string_view name,
              const stored_type& type);

  /// Says why the type would misread the recorded one's data; see `unsafe_change`. Null if it would not.
  [[nodiscard]] const std::string* conflict() const;
  /// Whether the group has recorded this type, or a later one that replaces it.
  [[nodiscard]] bool is_recorded() const;
  /// Whether a later release has recorded another type. Then the next two functions apply; see later_data.hpp.
  [[nodiscard]] bool is_superseded() const;
  [[nodiscard]] std::optional<std::string> misread_part(std::string_view stored) const;
  [[nodiscard]] std::expected<std::string, std::string> with_unknown_fields(std::string_view stored,
                                                                            std::string_view written) const;

  /// The arguments are those of the constructor. \pre there is no conflict, and it is not recorded
  void record(machine_state& rows, std::string_view actor, stored_place place, std::string_view name);

  /// Erases the records of an actor's maps, values and events of this name. Returns how many there were.
  static std::size_t forget(machine_state& rows, std::string_view actor, std::string_view name);

private:
  friend class stored_type;
  struct verdict;

  const stored_type* type_;
  const verdict* verdict_;  ///< null if the type is the latest one that is recorded
  bool is_map_;
};

}  // namespace quorate
