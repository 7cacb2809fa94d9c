// SPDX-License-Identifier: BSD-3-Clause
// Prints a struct as JSON, which struct_json_reader.cpp reads back as the same value.
#include "runtime/encoding/base64.hpp"
#include "runtime/encoding/utf8.hpp"
#include "runtime/framework/replicated/codec/json_codec.hpp"
#include "runtime/framework/replicated/codec/struct_json.hpp"

#include <google/protobuf/message.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <ranges>

namespace quorate::detail {

namespace {

/// CAF's own JSON writer rounds floating-point numbers to six decimals and leaves control characters unescaped.
class struct_json_writer final : public struct_sink {
public:
  using type_list = caf::span<const caf::type_id_t>;

  [[nodiscard]] struct_json take() { return {out_.empty() ? "{}" : std::move(out_), is_plain_}; }

  bool write_struct(const struct_description& type, struct_description::member_addresses members) override {
    if (!open('{'))
      return false;
    for (std::size_t index = 0; index < members.size(); ++index) {
      const auto& member = type.members[index];
      prints_absent_ = member.is_optional && type.starts_with_value(index);
      if (!member.save(*this, member.name, members[index]))
        return false;
    }
    return close('}');
  }
  bool write_enum(const enum_description& type, std::int64_t number) override {
    if (const auto* named = type.find(number))
      return value(caf::string_view{named->name});
    return type.is_signed ? put_number(number) : put_number(static_cast<std::uint64_t>(number));
  }
  bool write_message(const google::protobuf::Message& message) override {
    is_plain_ = false;
    const auto text = response_to_json(std::string{message.GetTypeName()}, encode_protobuf(message));
    return text && put(*text);
  }

  bool begin_object(caf::type_id_t, caf::string_view) override { return open('{'); }
  bool end_object() override { return close('}'); }
  bool begin_field(caf::string_view name) override {
    prints_absent_ = false;
    if (out_.empty())
      return false;
    if (out_.back() != '{')
      out_ += ',';
    put_text({name.data(), name.size()});
    out_ += ':';
    return true;
  }
  bool begin_field(caf::string_view name, bool is_present) override {
    if (is_present)
      return begin_field(name);
    return !prints_absent_ || (begin_field(name) && put("null"));
  }
  bool begin_field(caf::string_view name, type_list types, std::size_t index) override {
    return begin_field(variant_tag(name)) && value(caf::string_view{alternative_name(types[index])}) &&
           begin_field(name);
  }
  bool begin_field(caf::string_view name, bool is_present, type_list types, std::size_t index) override {
    return is_present ? begin_field(name, types, index) : begin_field(name, false);
  }
  bool end_field() override { return out_.back() != ':'; }
  bool begin_tuple(std::size_t) override { return open('['); }
  bool end_tuple() override { return close(']'); }
  bool begin_sequence(std::size_t) override { return open('['); }
  bool end_sequence() override { return close(']'); }

  bool value(caf::byte x) override { return put_number(static_cast<std::uint8_t>(x)); }
  bool value(bool x) override { return put(x ? "true" : "false"); }
  bool value(std::int8_t x) override { return put_number(x); }
  bool value(std::uint8_t x) override { return put_number(x); }
  bool value(std::int16_t x) override { return put_number(x); }
  bool value(std::uint16_t x) override { return put_number(x); }
  bool value(std::int32_t x) override { return put_number(x); }
  bool value(std::uint32_t x) override { return put_number(x); }
  bool value(std::int64_t x) override { return put_number(x); }
  bool value(std::uint64_t x) override { return put_number(x); }
  bool value(float x) override { return value(double{x}); }
  bool value(double x) override {
    if (!std::isfinite(x))
      return put(std::isnan(x) ? R"("NaN")" : x > 0 ? R"("Infinity")" : R"("-Infinity")");
    const auto begin = out_.size();
    if (!put_number(x))
      return false;
    if (out_.find_first_of(".e", begin) == std::string::npos)
      out_ += ".0";
    return true;
  }
  bool value(long double) override { return false; }
  bool value(caf::string_view x) override {
    const std::string_view text{x.data(), x.size()};
    if (encoding::is_well_formed_utf8(text))
      return begin_value() && put_text(text);
    is_plain_ = false;
    return put(R"({"base64":")" + encoding::to_base64(text) + R"("})");
  }
  bool value(const std::u16string& x) override { return put_code_units(x); }
  bool value(const std::u32string& x) override { return put_code_units(x); }
  bool value(caf::span<const caf::byte> x) override {
    return put('"' + encoding::to_base64({reinterpret_cast<const char*>(x.data()), x.size()}) + '"');
  }

private:
  /// Fails for an `inspect` that applies several values in a row, which JSON has no place for.
  bool begin_value() {
    if (open_.empty() || open_.back() == '{')
      return out_.empty() || out_.back() == ':';
    if (out_.back() != '[')
      out_ += ',';
    return true;
  }
  bool put(std::string_view json) {
    if (!begin_value())
      return false;
    out_ += json;
    return true;
  }
  bool put_text(std::string_view text) {
    const auto needs_escape = [](unsigned char c) { return c < ' ' || c == '"' || c == '\\'; };
    if (std::ranges::any_of(text, needs_escape))
      out_ += nlohmann::json(text).dump();
    else
      out_.append(1, '"').append(text) += '"';
    return true;
  }
  template <class Number>
  bool put_number(Number number) {
    std::array<char, 32> digits{};
    return put({digits.data(), std::to_chars(digits.begin(), digits.end(), number).ptr});
  }
  template <class String>
  bool put_code_units(const String& text) {
    is_plain_ = false;
    return open('[') && std::ranges::all_of(text, [&](std::uint32_t unit) { return put_number(unit); }) &&
           close(']');
  }
  bool open(char bracket) {
    if (!put({&bracket, 1}))
      return false;
    open_ += bracket;
    return true;
  }
  bool close(char bracket) {
    open_.pop_back();
    out_ += bracket;
    return true;
  }

  std::string out_;
  std::string open_;            ///< the brackets that are not closed yet
  bool prints_absent_ = false;  ///< without the next field, its reader would keep a default
  bool is_plain_ = true;
};

}  // namespace

std::optional<struct_json> inspected_to_json(const inspected_type& type, const void* object) try {
  struct_json_writer out;
  return type.save(out, object) ? std::optional{out.take()} : std::nullopt;
} catch (...) {
  return std::nullopt;
}

}  // namespace quorate::detail
