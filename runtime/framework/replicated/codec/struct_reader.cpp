// SPDX-License-Identifier: BSD-3-Clause
// Reads the format of struct_format.hpp from untrusted bytes.
#include "actors/wording.hpp"
#include "runtime/encoding/varint.hpp"
#include "runtime/framework/replicated/codec/inspected_type.hpp"
#include "runtime/framework/replicated/codec/json_deserializer.hpp"
#include "runtime/framework/replicated/codec/struct_format.hpp"
#include "runtime/framework/replicated/codec/value_codec.hpp"

#include <algorithm>
#include <bit>
#include <limits>
#include <typeinfo>
#include <vector>

namespace quorate::detail {

namespace {

/// Refuses a number of more than 64 bits.
bool read_varint(std::string_view& in, std::uint64_t& number) {
  const auto bytes = in;
  constexpr auto longest = encoding::varint_bytes_max;
  return encoding::take_varint(in, number) && (bytes.size() - in.size() < longest || bytes[longest - 1] <= 1);
}

/// Every element takes at least one byte, so a size above the rest of the input is malformed.
bool read_size(std::string_view& in, std::size_t& size) {
  std::uint64_t number = 0;
  if (!read_varint(in, number) || number > in.size())
    return false;
  size = number;
  return true;
}

bool read_bytes(std::string_view& in, std::string_view& bytes) {
  std::size_t size = 0;
  if (!read_size(in, size))
    return false;
  bytes = in.substr(0, size);
  in.remove_prefix(size);
  return true;
}

class struct_reader final : public caf::deserializer {
public:
  using type_list = caf::span<const caf::type_id_t>;

  struct_reader(std::string_view bytes, bool allows_missing_fields)
      : rest_(bytes), allows_missing_fields_(allows_missing_fields) {}

  [[nodiscard]] bool at_end() const { return rest_.empty() && open_.empty(); }

  /// If the missing field was that of an inner object with the same name, that object stays open, and so `at_end` fails.
  [[nodiscard]] bool keep_default(std::string_view name) {
    if (!allows_missing_fields_ || fault_ != fault::missing || missing_ != name || open_.empty())
      return false;
    open_.back().defaulted = name;
    fault_ = fault::none;
    return true;
  }

  /// Names the field at which decoding has stopped. Empty outside a struct.
  [[nodiscard]] std::string cause() const {
    std::string path;
    const auto extend_path = [&](std::string_view name) {
      path.append(path.empty() || name.empty() ? "" : ".").append(name);
    };
    for (const auto& object : open_)
      extend_path(object.field);
    if (fault_ != fault::none)
      extend_path(missing_);
    if (path.empty())
      return {};
    if (fault_ == fault::none)
      return "its field " + quorate::quoted(path) + " has another type";
    if (fault_ == fault::missing)
      return "it lacks the field " + quorate::quoted(path) + ", which has no default";
    return "it lacks the field " + quorate::quoted(path) +
           " and has an unknown one; keep a renamed member's name, or make a new one a std::optional";
  }

  bool fetch_next_object_type(caf::type_id_t&) override { return false; }
  bool begin_object(caf::type_id_t, caf::string_view) override {
    std::string_view fields;
    if (++depth_ > struct_depth_max || !read_bytes(rest_, fields))
      return false;
    open_.push_back({fields, rest_});
    for (std::string_view field_name, field_value; !fields.empty(); ++open_.back().unread)
      if (!read_bytes(fields, field_name) || !read_bytes(fields, field_value))
        return false;
    return true;
  }
  bool end_object() override {
    if (auto& object = open_.back(); !object.defaulted.empty() && object.unread > 0) {
      object.field = {};
      missing_ = object.defaulted;
      fault_ = fault::renamed;
      return false;
    }
    rest_ = open_.back().after;
    open_.pop_back();
    --depth_;
    return true;
  }

  bool begin_field(caf::string_view name) override {
    auto is_present = false;
    if (begin_field(name, is_present) && !is_present) {
      missing_.assign(name.data(), name.size());
      fault_ = fault::missing;
    }
    return is_present;
  }
  bool begin_field(caf::string_view name, bool& is_present) override {
    auto& object = open_.back();
    auto fields = object.fields;
    is_present = false;
    while (!is_present && read_bytes(fields, object.field) && read_bytes(fields, rest_))
      is_present = object.field == std::string_view{name.data(), name.size()};
    if (is_present)
      --object.unread;
    else
      object.field = rest_ = {};
    return true;
  }
  bool begin_field(caf::string_view name, type_list types, std::size_t& index) override {
    return begin_field(name) && read_alternative(types, index);
  }
  bool begin_field(caf::string_view name, bool& is_present, type_list types, std::size_t& index) override {
    return begin_field(name, is_present) && (!is_present || read_alternative(types, index));
  }
  bool end_field() override { return rest_.empty(); }

  bool begin_tuple(std::size_t size) override {
    std::size_t stored = 0;
    return read_size(rest_, stored) && stored == size;
  }
  bool end_tuple() override { return true; }
  bool begin_sequence(std::size_t& size) override {
    return ++depth_ <= struct_depth_max && read_size(rest_, size);
  }
  bool end_sequence() override {
    --depth_;
    return true;
  }
  bool begin_key_value_pair() override { return true; }
  bool end_key_value_pair() override { return true; }

  bool value(caf::byte& x) override {
    std::uint8_t number = 0;
    const auto ok = read_integer(number);
    x = static_cast<caf::byte>(number);
    return ok;
  }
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
    const auto ok = value(wide);
    x = static_cast<float>(wide);
    return ok;
  }
  bool value(double& x) override {
    std::uint64_t bits = 0;
    if (rest_.size() < sizeof bits)
      return false;
    for (std::size_t i = 0; i < sizeof bits; ++i)
      bits |= std::uint64_t{static_cast<std::uint8_t>(rest_[i])} << (8 * i);
    rest_.remove_prefix(sizeof bits);
    x = std::bit_cast<double>(bits);
    return true;
  }
  bool value(long double&) override { return false; }
  bool value(std::string& x) override {
    std::string_view bytes;
    const auto ok = read_bytes(rest_, bytes);
    x = bytes;
    return ok;
  }
  bool value(std::u16string& x) override { return read_characters(x); }
  bool value(std::u32string& x) override { return read_characters(x); }
  bool value(caf::span<caf::byte> x) override {
    std::string_view bytes;
    if (!read_bytes(rest_, bytes) || bytes.size() != x.size())
      return false;
    std::ranges::copy(bytes, reinterpret_cast<char*>(x.data()));
    return true;
  }

private:
  struct open_object {
    std::string_view fields;
    std::string_view after;
    std::ptrdiff_t unread = 0;        ///< the number of its stored fields that nothing has asked for
    std::string_view field = {};      ///< the stored one that is being read
    std::string_view defaulted = {};  ///< the last one that has kept its default
  };
  enum class fault : std::uint8_t { none, missing, renamed };

  bool read_alternative(type_list types, std::size_t& index) {
    std::uint64_t number = 0;
    if (!read_varint(rest_, number) || number >= types.size())
      return false;
    index = number;
    return true;
  }

  template <class Integer>
  bool read_integer(Integer& x) {
    if (rest_.empty())
      return false;
    const std::uint64_t first = static_cast<std::uint8_t>(rest_.front());
    rest_.remove_prefix(1);
    std::uint64_t high = 0;
    if (first >= 0x80 && (!read_varint(rest_, high) || high >> 58 != 0))
      return false;
    const auto negative = (first & 1) != 0;
    const auto magnitude = high << 6 | (first >> 1 & 0x3f);
    if (magnitude > static_cast<std::uint64_t>(std::numeric_limits<Integer>::max()) ||
        (negative && !std::is_signed_v<Integer>))
      return false;
    x = static_cast<Integer>(negative ? ~magnitude : magnitude);
    return true;
  }

  template <class String>
  bool read_characters(String& text) {
    std::size_t size = 0;
    if (!read_size(rest_, size))
      return false;
    text.resize(size);
    return std::ranges::all_of(text, [&](auto& character) { return read_integer(character); });
  }

  std::string_view rest_;  ///< of the innermost field, or of the whole input
  std::vector<open_object> open_;
  std::size_t depth_ = 0;
  bool allows_missing_fields_;
  fault fault_ = fault::none;
  std::string missing_;  ///< the field of `fault_`
};

/// This also runs for each field of a stored struct, so it avoids the cost of a dynamic_cast that fails.
json_deserializer* as_json_deserializer(caf::deserializer& in) {
  return typeid(struct_reader) == typeid(in) ? nullptr : dynamic_cast<json_deserializer*>(&in);
}

}  // namespace

bool decode_inspected(std::string_view bytes, bool (*load)(caf::deserializer&, void*), void* value) {
  return decode_inspected(bytes, load, value, {.allows_missing_fields = false});
}

bool decode_inspected(std::string_view bytes, bool (*load)(caf::deserializer&, void*), void* value,
                      const decode_options& options) {
  struct_reader reader{bytes, options.allows_missing_fields};
  if (load(reader, value) && reader.at_end())
    return true;
  if (options.cause != nullptr)
    *options.cause = reader.cause();
  return false;
}

bool json_omits(caf::deserializer& in, caf::string_view field) {
  auto* reader = as_json_deserializer(in);
  return reader != nullptr && reader->omits(field);
}

std::optional<bool> inspect_as_json(caf::deserializer& in, google::protobuf::Message& message) {
  auto* reader = as_json_deserializer(in);
  return reader == nullptr ? std::nullopt : std::optional{reader->read(message)};
}

bool keeps_default(caf::deserializer& in, caf::string_view field) {
  auto* reader = dynamic_cast<struct_reader*>(&in);
  return reader != nullptr && reader->keep_default({field.data(), field.size()});
}

}  // namespace quorate::detail
