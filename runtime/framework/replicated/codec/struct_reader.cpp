// SPDX-License-Identifier: BSD-3-Clause
// Reads the format of struct_format.hpp from untrusted bytes.
#include "actors/wording.hpp"
#include "runtime/framework/replicated/codec/type_description.hpp"
#include "runtime/framework/schema/struct_format.hpp"

#include <google/protobuf/message.h>

#include <algorithm>
#include <limits>
#include <vector>

namespace quorate::detail {

namespace {

/// Returns the value of the field of this name. The search begins at `next`, and leaves that behind the field.
std::optional<std::string_view> find_stored_field(std::string_view all, std::string_view& next,
                                                  std::string_view name) {
  auto rest = next;
  if (const auto field = struct_format::take_field(rest); field && field->name == name) [[likely]] {
    next = rest;
    return field->value;
  }
  while (const auto field = struct_format::take_field(all))
    if (field->name == name) {
      next = all;
      return field->value;
    }
  return std::nullopt;
}

class struct_reader final : public struct_source {
public:
  using type_list = caf::span<const caf::type_id_t>;

  struct_reader(std::string_view bytes, const decode_options& options) : rest_(bytes), options_(options) {}

  [[nodiscard]] bool at_end() const { return rest_.empty() && open_.empty(); }

  /// Names the field at which decoding has stopped. Empty for another type outside a struct.
  [[nodiscard]] std::string cause() {
    unwind(0, {});
    const auto field = "the field " + quorate::quoted(path_);
    const auto subject = path_.empty() ? "it" : "its field " + quorate::quoted(path_);
    switch (fault_) {
    case fault::missing:
      return "it lacks " + field + ", which has no default";
    case fault::renamed:
      return "it lacks " + field +
             " and has an unknown one; keep a renamed member's name, or make a new one a std::optional";
    case fault::unknown:
      return "it has " + field + ", which this program does not know";
    case fault::later:
      return subject + " has a value that only a later release knows";
    case fault::none:
      break;
    }
    return path_.empty() ? "" : subject + " has another type";
  }

  bool read_struct(const struct_description& type, struct_description::member_addresses members) override {
    const auto all = ++depth_ <= struct_format::depth_max ? struct_format::take_bytes(rest_) : std::nullopt;
    if (!all)
      return false;
    const auto after = rest_;
    const auto level = open_.size();
    auto next = *all;
    std::size_t read_bytes = 0;
    std::string_view defaulted;
    for (const auto index : type.stored_order) {
      const auto& member = type.members[index];
      const auto stored = find_stored_field(*all, next, member.name);
      if (stored)
        read_bytes += encoding::varint_size(member.name.size()) + member.name.size() +
                      encoding::varint_size(stored->size()) + stored->size();
      else if (!member.is_optional && !member.is_defaulted && member.conversions.empty())
        defaulted = member.name;
      if (!(stored ? read_member(member, *stored, members[index]) : read_absent(type, index, members[index])))
        return unwind(level, member.name);
    }
    if (read_bytes != all->size() && !accept_other_fields(type, *all, defaulted))
      return false;
    rest_ = after;
    --depth_;
    return true;
  }
  bool read_enum(const enum_description& type, std::int64_t& number) override {
    const auto stored = struct_format::take_integer(rest_);
    if (!stored || (stored->is_negative && stored->magnitude > INT64_MAX) ||
        !type.fits(stored->is_negative, stored->bits()))
      return false;
    number = static_cast<std::int64_t>(stored->bits());
    return !options_.refuses_later_values || !type.is_later(number) || fail(fault::later);
  }
  bool read_message(google::protobuf::Message& message) override {
    const auto bytes = struct_format::take_bytes(rest_);
    return bytes &&
           decode_protobuf(*bytes, message, {.refuses_unknown_fields = options_.refuses_unknown_fields});
  }

  bool fetch_next_object_type(caf::type_id_t&) override { return false; }
  bool begin_object(caf::type_id_t, caf::string_view) override {
    auto fields = ++depth_ <= struct_format::depth_max ? struct_format::take_bytes(rest_) : std::nullopt;
    if (!fields)
      return false;
    auto& object = open_.emplace_back(*fields, *fields, rest_);
    while (!fields->empty()) {
      const auto field = struct_format::take_field(*fields);
      if (!field)
        return false;
      if (options_.refuses_unknown_fields)
        object.unread.push_back(field->name);
    }
    return true;
  }
  bool end_object() override {
    if (auto& object = open_.back(); !object.unread.empty()) {
      object.field = object.unread.front();
      return fail(fault::unknown);
    }
    rest_ = open_.back().after;
    open_.pop_back();
    --depth_;
    return true;
  }

  bool begin_field(caf::string_view name) override {
    auto is_present = false;
    return begin_field(name, is_present) && (is_present || fail(fault::missing, {name.data(), name.size()}));
  }
  bool begin_field(caf::string_view name, bool& is_present) override {
    if (located_) {
      is_present = *located_;
      located_.reset();
      return true;
    }
    auto& object = open_.back();
    const std::string_view wanted{name.data(), name.size()};
    const auto stored = find_stored_field(object.fields, object.next, wanted);
    is_present = stored.has_value();
    rest_ = stored.value_or("");
    // `name` may not outlive this call, but the stored name precedes the value's size.
    object.field = is_present
                       ? std::string_view{rest_.data() - encoding::varint_size(rest_.size()) - wanted.size(),
                                          wanted.size()}
                       : "";
    std::erase(object.unread, wanted);
    return true;
  }
  bool begin_field(caf::string_view name, type_list types, std::size_t& index) override {
    return begin_field(name) && read_alternative(types, index);
  }
  bool begin_field(caf::string_view name, bool& is_present, type_list types, std::size_t& index) override {
    return begin_field(name, is_present) && (!is_present || read_alternative(types, index));
  }
  bool end_field() override { return rest_.empty(); }

  bool begin_tuple(std::size_t size) override { return struct_format::take_size(rest_) == size; }
  bool end_tuple() override { return true; }
  bool begin_sequence(std::size_t& size) override {
    const auto stored = struct_format::take_size(rest_);
    size = stored.value_or(0);
    return ++depth_ <= struct_format::depth_max && stored;
  }
  bool end_sequence() override {
    --depth_;
    return true;
  }
  bool begin_key_value_pair() override { return true; }
  bool end_key_value_pair() override { return true; }

  bool value(caf::byte& x) override { return read_integer(reinterpret_cast<std::uint8_t&>(x)); }
  bool value(bool& x) override { return read_integer(x); }
  bool value(std::int8_t& x) override { return read_integer(x); }
  bool value(std::uint8_t& x) override { return read_integer(x); }
  bool value(std::int16_t& x) override { return read_integer(x); }
  bool value(std::uint16_t& x) override { return read_integer(x); }
  bool value(std::int32_t& x) override { return read_integer(x); }
  bool value(std::uint32_t& x) override { return read_integer(x); }
  bool value(std::int64_t& x) override { return read_integer(x); }
  bool value(std::uint64_t& x) override { return read_integer(x); }
  bool value(float& x) override {
    auto wide = 0.0;
    if (!value(wide))
      return false;
    x = static_cast<float>(wide);
    return !options_.refuses_later_values || struct_format::fits_float(wide) || fail(fault::later);
  }
  bool value(double& x) override {
    const auto stored = struct_format::take_real(rest_);
    x = stored.value_or(0);
    return stored.has_value();
  }
  bool value(long double&) override { return false; }
  bool value(std::string& x) override {
    const auto stored = struct_format::take_bytes(rest_);
    x = stored.value_or("");
    return stored.has_value();
  }
  bool value(std::u16string& x) override { return read_characters(x); }
  bool value(std::u32string& x) override { return read_characters(x); }
  bool value(caf::span<caf::byte> x) override {
    const auto stored = struct_format::take_bytes(rest_);
    if (!stored || stored->size() != x.size())
      return false;
    std::ranges::copy(*stored, reinterpret_cast<char*>(x.data()));
    return true;
  }

private:
  /// One that a handwritten `inspect` reads.
  struct open_object {
    std::string_view fields;
    std::string_view next;
    std::string_view after;
    std::string_view field = {};                ///< the stored one that is being read
    std::vector<std::string_view> unread = {};  ///< only if unknown fields are refused
  };
  enum class fault : std::uint8_t { none, missing, renamed, unknown, later };

  bool fail(fault why, std::string_view field = {}) {
    fault_ = why;
    path_ = field;
    return false;
  }
  /// Adds the fields of the objects above `level`, and then `name`, to the front of the failure's path.
  bool unwind(std::size_t level, std::string_view name) {
    const auto prepend = [&](std::string_view field) {
      path_.insert(0, std::string{field}.append(field.empty() || path_.empty() ? "" : "."));
    };
    for (; open_.size() > level; open_.pop_back())
      prepend(open_.back().field);
    prepend(name);
    return false;
  }

  bool load(member_description::loader loader, std::string_view name, std::optional<std::string_view> stored,
            void* address) {
    located_ = stored.has_value();
    rest_ = stored.value_or("");
    return loader(*this, name, address);
  }
  bool read_member(const member_description& member, std::string_view stored, void* address) {
    const auto generation = struct_format::take_generation(stored);
    if (generation > member.conversions.size())
      return fail(fault::later);
    return load(generation < member.conversions.size() ? member.conversions[generation].load : member.load,
                member.name, stored, address);
  }
  bool read_absent(const struct_description& type, std::size_t index, void* address) {
    const auto& member = type.members[index];
    if (member.is_optional)
      return load(member.load, member.name, std::nullopt, address);
    if (const auto optional =
            std::ranges::find(member.conversions, true, &member_description::conversion::is_optional);
        optional != member.conversions.end())
      return load(optional->load, member.name, std::nullopt, address);
    if (!options_.allows_missing_fields)
      return fail(fault::missing);
    // An outer struct's initializer may have given the member another value than a sender has left out.
    if (member.is_defaulted || member.set_old_default != nullptr)
      if (const auto& absent = type.absent_value(index, omission::none))
        return load(member.load, member.name, absent, address);
    return true;
  }
  /// `defaulted` is a member that the object lacks, if any.
  bool accept_other_fields(const struct_description& type, std::string_view all, std::string_view defaulted) {
    while (!all.empty()) {
      const auto field = struct_format::take_field(all);
      if (!field)
        return false;
      if (std::ranges::contains(type.members, field->name, &member_description::name) ||
          std::ranges::contains(type.retired, field->name))
        continue;
      if (options_.refuses_unknown_fields)
        return fail(fault::unknown, field->name);
      if (!defaulted.empty())
        return fail(fault::renamed, defaulted);
    }
    return true;
  }

  bool read_alternative(type_list types, std::size_t& index) {
    index = struct_format::take_number(rest_).value_or(types.size());
    return index < types.size();
  }

  template <class Integer>
  bool read_integer(Integer& x) {
    const auto stored = struct_format::take_integer(rest_);
    if (!stored || stored->magnitude > static_cast<std::uint64_t>(std::numeric_limits<Integer>::max()) ||
        (stored->is_negative && !std::is_signed_v<Integer>))
      return false;
    x = static_cast<Integer>(stored->bits());
    return true;
  }

  template <class String>
  bool read_characters(String& text) {
    const auto size = struct_format::take_size(rest_);
    text.resize(size.value_or(0));
    return size && std::ranges::all_of(text, [&](auto& character) { return read_integer(character); });
  }

  std::string_view rest_;  ///< of the innermost field, or of the whole input
  const decode_options& options_;
  std::optional<bool> located_;  ///< whether the next field is present, if `rest_` is its value already
  std::vector<open_object> open_;
  std::size_t depth_ = 0;
  fault fault_ = fault::none;
  std::string path_;  ///< of a failure, as far as it has been unwound
};

}  // namespace

bool decode_inspected(std::string_view bytes, bool (*load)(caf::deserializer&, void*), void* value,
                      const decode_options& options) {
  struct_reader reader{bytes, options};
  if (load(reader, value) && reader.at_end())
    return true;
  if (options.cause != nullptr)
    *options.cause = reader.cause();
  return false;
}

}  // namespace quorate::detail
