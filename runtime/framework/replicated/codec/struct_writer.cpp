// SPDX-License-Identifier: BSD-3-Clause
// Writes the format of struct_format.hpp.
#include "runtime/encoding/varint.hpp"
#include "runtime/framework/replicated/codec/struct_format.hpp"
#include "runtime/framework/replicated/codec/value_codec.hpp"

#include <algorithm>
#include <bit>
#include <cmath>
#include <limits>
#include <stdexcept>
#include <vector>

namespace quorate::detail {

namespace {

class struct_writer final : public caf::serializer {
public:
  using type_list = caf::span<const caf::type_id_t>;

  [[nodiscard]] std::string take() { return std::move(out_); }

  bool begin_object(caf::type_id_t, caf::string_view) override { return open(); }
  bool end_object() override {
    const auto fields = close();
    for (std::size_t i = 1; i < fields.size(); ++i)
      if (fields[i].name == fields[i - 1].name)
        throw std::invalid_argument{"an inspect function names the field \"" + fields[i].name + "\" twice"};
    return true;
  }

  bool begin_field(caf::string_view name) override { return begin_field(name, true); }
  bool begin_field(caf::string_view name, bool is_present) override {
    open_.back().is_present = is_present;
    open_.back().parts.push_back({{name.data(), name.size()}, out_.size()});
    return true;
  }
  bool begin_field(caf::string_view name, type_list types, std::size_t index) override {
    return begin_field(name, true, types, index);
  }
  bool begin_field(caf::string_view name, bool is_present, type_list, std::size_t index) override {
    return begin_field(name, is_present) && (!is_present || put_size(index));
  }
  bool end_field() override {
    auto& parts = open_.back().parts;
    if (!open_.back().is_present) {
      parts.pop_back();
      return true;
    }
    auto& field = parts.back();
    out_.insert(field.begin, varint(field.name.size()) + field.name + varint(out_.size() - field.begin));
    field.end = out_.size();
    return true;
  }

  bool begin_tuple(std::size_t size) override { return put_size(size); }
  bool end_tuple() override { return true; }
  bool begin_sequence(std::size_t size) override { return put_size(size) && open(); }
  bool end_sequence() override {
    sort_parts();
    open_.pop_back();
    return true;
  }
  bool begin_key_value_pair() override {
    open_.back().parts.push_back({{}, out_.size()});
    return true;
  }
  bool end_key_value_pair() override {
    open_.back().parts.back().end = out_.size();
    return true;
  }

  bool value(caf::byte x) override { return put_integer(static_cast<std::uint8_t>(x)); }
  bool value(bool x) override { return put_integer(x ? 1 : 0); }
  bool value(std::int8_t x) override { return put_integer(x); }
  bool value(std::uint8_t x) override { return put_integer(x); }
  bool value(std::int16_t x) override { return put_integer(x); }
  bool value(std::uint16_t x) override { return put_integer(x); }
  bool value(std::int32_t x) override { return put_integer(x); }
  bool value(std::uint32_t x) override { return put_integer(x); }
  bool value(std::int64_t x) override { return put_integer(x); }
  bool value(std::uint64_t x) override { return put_magnitude(false, x); }
  bool value(float x) override { return value(double{x}); }
  bool value(double x) override {
    // Processors differ in the bits of the NaNs that they produce.
    const auto bits =
        std::bit_cast<std::uint64_t>(std::isnan(x) ? std::numeric_limits<double>::quiet_NaN() : x);
    for (auto shift = 0; shift < 64; shift += 8)
      out_.push_back(static_cast<char>(bits >> shift));
    return true;
  }
  bool value(long double) override {
    throw std::invalid_argument{"long double differs between platforms; use double"};
  }
  bool value(caf::string_view x) override {
    put_size(x.size());
    out_.append(x.data(), x.size());
    return true;
  }
  bool value(const std::u16string& x) override { return put_characters(x); }
  bool value(const std::u32string& x) override { return put_characters(x); }
  bool value(caf::span<const caf::byte> x) override {
    return value(caf::string_view{reinterpret_cast<const char*>(x.data()), x.size()});
  }

private:
  /// A field or a map entry, as a range of `out_`.
  struct part {
    std::string name;
    std::size_t begin = 0;
    std::size_t end = 0;
  };
  /// An object or a sequence that is being written.
  struct container {
    std::size_t begin = 0;
    std::vector<part> parts = {};
    bool is_present = true;  ///< of the current field
  };

  static std::string varint(std::uint64_t number) {
    std::string bytes;
    encoding::append_varint(bytes, number);
    return bytes;
  }

  bool put_size(std::uint64_t size) {
    encoding::append_varint(out_, size);
    return true;
  }
  bool put_integer(std::int64_t number) {
    return put_magnitude(number < 0, static_cast<std::uint64_t>(number < 0 ? ~number : number));
  }
  bool put_magnitude(bool negative, std::uint64_t magnitude) {
    const auto rest = magnitude >> 6;
    out_.push_back(
        static_cast<char>((negative ? 1U : 0U) | (magnitude & 0x3f) << 1 | (rest != 0 ? 0x80U : 0U)));
    return rest == 0 || put_size(rest);
  }
  template <class String>
  bool put_characters(const String& text) {
    put_size(text.size());
    for (const auto character : text)
      put_integer(character);
    return true;
  }

  bool open() {
    if (open_.size() == struct_depth_max)
      throw std::invalid_argument{"a value is nested more than 100 levels deep"};
    open_.push_back({out_.size()});
    return true;
  }

  /// Finishes an object and returns its fields.
  std::vector<part> close() {
    sort_parts();
    auto object = std::move(open_.back());
    open_.pop_back();
    out_.insert(object.begin, varint(out_.size() - object.begin));
    return std::move(object.parts);
  }

  void sort_parts() {
    auto& parts = open_.back().parts;
    const auto bytes_of = [&](const part& p) {
      return std::string_view{out_}.substr(p.begin, p.end - p.begin);
    };
    if (std::ranges::is_sorted(parts, {}, bytes_of))
      return;
    const auto begin = parts.front().begin;
    std::ranges::sort(parts, {}, bytes_of);
    std::string sorted;
    for (const auto& p : parts)
      sorted += bytes_of(p);
    out_.replace(begin, sorted.size(), sorted);
  }

  std::string out_;
  std::vector<container> open_;
};

}  // namespace

std::string encode_inspected(bool (*save)(caf::serializer&, const void*), const void* value) {
  struct_writer writer;
  if (!save(writer, value))
    throw std::invalid_argument{"a value cannot be encoded because its inspect function failed"};
  return writer.take();
}

}  // namespace quorate::detail
