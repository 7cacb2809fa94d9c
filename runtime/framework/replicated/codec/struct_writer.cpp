// SPDX-License-Identifier: BSD-3-Clause
// Writes the format of struct_format.hpp.
#include "runtime/framework/replicated/codec/type_description.hpp"
#include "runtime/framework/schema/struct_format.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <cstring>
#include <limits>
#include <stdexcept>
#include <vector>

namespace quorate::detail {

namespace {

class struct_writer final : public struct_sink {
public:
  using type_list = caf::span<const caf::type_id_t>;

  explicit struct_writer(const encoding_rules& rules) : rules_(rules) {}

  [[nodiscard]] std::string take() {
    out_.resize(size_);
    return std::move(out_);
  }
  /// Returns nothing if the member is left out.
  [[nodiscard]] std::optional<std::string> take_member(const member_description& member,
                                                       const void* address) {
    open();
    if (!member.save(*this, member.name, address) || size_ == 0)
      return std::nullopt;
    std::string_view rest = bytes_of(0, size_);
    return std::string{struct_format::take_field(rest).value().value};
  }

  bool write_struct(const struct_description& type, struct_description::member_addresses members) override {
    open_object();
    top_.is_in_order = true;
    for (const auto index : type.stored_order) {
      const auto& member = type.members[index];
      const auto begin = size_;
      generation_ = member.conversions.size();
      if (!member.save(*this, member.name, members[index]))
        return false;
      if (rules_.omits != omission::none && size_ != begin && is_omitted(type, index, begin))
        size_ = begin;
    }
    return close_object();
  }
  bool write_enum(const enum_description& type, std::int64_t number) override {
    return type.is_signed ? put_integer(number) : value(static_cast<std::uint64_t>(number));
  }
  bool write_message(const google::protobuf::Message& message) override {
    return value(caf::string_view{inspected_bytes(message, false)});
  }

  bool begin_object(caf::type_id_t, caf::string_view) override { return open_object(); }
  bool end_object() override {
    sort_parts();
    const auto fields = std::span{parts_}.subspan(top_.first_part);
    const auto twice =
        std::ranges::adjacent_find(fields, {}, [&](const part& field) { return key_of(field); });
    if (twice != fields.end()) {
      auto name = key_of(*twice);
      throw std::invalid_argument{"an inspect function names the field \"" +
                                  std::string{struct_format::take_bytes(name).value()} + "\" twice"};
    }
    return close_object();
  }

  bool begin_field(caf::string_view name) override { return begin_field(name, true); }
  bool begin_field(caf::string_view name, bool is_present) override {
    const auto generation = std::exchange(generation_, 0);
    top_.is_present = is_present;
    if (!is_present)
      return true;
    const auto begin = size_;
    put_bytes({name.data(), name.size()});
    if (!top_.is_in_order)
      parts_.push_back({begin, size_});
    top_.field_at = reserve_size();
    if (generation != 0)
      append(struct_format::generation_tag(generation));
    return true;
  }
  bool begin_field(caf::string_view name, type_list types, std::size_t index) override {
    return begin_field(name, true, types, index);
  }
  bool begin_field(caf::string_view name, bool is_present, type_list, std::size_t index) override {
    return begin_field(name, is_present) && (!is_present || put_size(index));
  }
  bool end_field() override {
    if (!top_.is_present)
      return true;
    fill_size(top_.field_at);
    if (!top_.is_in_order)
      parts_.back().end = size_;
    return true;
  }

  bool begin_tuple(std::size_t size) override {
    ++top_.open_tuples;
    return put_size(size);
  }
  bool end_tuple() override {
    --top_.open_tuples;
    return end_value();
  }
  bool begin_sequence(std::size_t size) override { return put_size(size) && open(); }
  bool end_sequence() override {
    sort_parts();
    return close();
  }
  bool begin_key_value_pair() override {
    parts_.push_back({size_});
    top_.awaits_key = rules_.keeps_order;
    return true;
  }
  bool end_key_value_pair() override {
    parts_.back().end = size_;
    if (!rules_.keeps_order)
      parts_.back().key_end = size_;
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
  bool value(std::uint64_t x) override { return put_magnitude(false, x) && end_value(); }
  bool value(float x) override { return value(double{x}); }
  bool value(double x) override {
    // Processors differ in the bits of the NaNs that they produce.
    const auto bits =
        std::bit_cast<std::uint64_t>(std::isnan(x) ? std::numeric_limits<double>::quiet_NaN() : x);
    auto* to = room(sizeof bits);
    for (std::size_t index = 0; index < sizeof bits; ++index)
      to[index] = static_cast<char>(bits >> (8 * index));
    size_ += sizeof bits;
    return end_value();
  }
  bool value(long double) override {
    throw std::invalid_argument{"long double differs between platforms; use double"};
  }
  bool value(caf::string_view x) override {
    put_bytes({x.data(), x.size()});
    return end_value();
  }
  bool value(const std::u16string& x) override { return put_characters(x); }
  bool value(const std::u32string& x) override { return put_characters(x); }
  bool value(caf::span<const caf::byte> x) override {
    return value(caf::string_view{reinterpret_cast<const char*>(x.data()), x.size()});
  }

private:
  /// A field or a map entry, as a range of `out_`. It is sorted by its bytes up to `key_end`.
  struct part {
    std::size_t begin = 0;
    std::size_t key_end = 0;
    std::size_t end = 0;
  };
  /// An object or a sequence that is being written.
  struct container {
    std::size_t first_part;
    std::size_t size_at;   ///< of an object
    std::size_t field_at;  ///< the place for the size of the current field
    std::uint32_t open_tuples;
    bool is_present;   ///< the current field
    bool is_in_order;  ///< its fields come sorted, so `parts_` does not list them
    bool awaits_key;   ///< the key of the current entry has not ended
  };

  [[nodiscard]] std::string_view bytes_of(std::size_t begin, std::size_t end) const {
    return {out_.data() + begin, end - begin};
  }
  [[nodiscard]] std::string_view key_of(const part& one) const { return bytes_of(one.begin, one.key_end); }

  char* room(std::size_t more) {
    if (size_ + more > out_.size()) [[unlikely]]
      out_.resize_and_overwrite(size_ + more <= out_.capacity() ? out_.capacity() : 2 * (size_ + more) + 64,
                                [](char*, std::size_t size) { return size; });
    return out_.data() + size_;
  }
  void append(std::string_view bytes) { size_ += bytes.copy(room(bytes.size()), bytes.size()); }
  bool put_size(std::uint64_t size) {
    const auto bytes = encoding::varint_size(size);
    encoding::write_varint(room(bytes), size);
    size_ += bytes;
    return true;
  }
  void put_bytes(std::string_view bytes) {
    const auto head = encoding::varint_size(bytes.size());
    auto* to = room(head + bytes.size());
    size_ += head + bytes.size();
    encoding::write_varint(to, bytes.size());
    bytes.copy(to + head, bytes.size());
  }
  /// Most sizes take one byte. `fill_size` makes room for a longer one.
  std::size_t reserve_size() {
    room(1);
    return size_++;
  }
  void fill_size(std::size_t at) {
    const auto size = size_ - at - 1;
    if (const auto more = encoding::varint_size(size) - 1; more > 0) {
      room(more);
      std::memmove(&out_[at + 1 + more], &out_[at + 1], size);
      size_ += more;
    }
    encoding::write_varint(&out_[at], size);
  }

  bool put_integer(std::int64_t number) {
    return put_magnitude(number < 0, static_cast<std::uint64_t>(number < 0 ? ~number : number)) &&
           end_value();
  }
  bool put_magnitude(bool negative, std::uint64_t magnitude) {
    const auto rest = magnitude >> 6;
    *room(1) = static_cast<char>((negative ? 1U : 0U) | (magnitude & 0x3f) << 1 | (rest != 0 ? 0x80U : 0U));
    ++size_;
    return rest == 0 || put_size(rest);
  }
  template <class String>
  bool put_characters(const String& text) {
    put_size(text.size());
    for (const auto character : text)
      put_magnitude(false, character);
    return end_value();
  }

  bool end_value() {
    if (top_.awaits_key && top_.open_tuples == 0) {
      top_.awaits_key = false;
      parts_.back().key_end = size_;
    }
    return true;
  }
  bool open() {
    if (depth_ == struct_format::depth_max)
      throw std::invalid_argument{"a value is nested more than 100 levels deep"};
    outer_[depth_++] = std::exchange(top_, {parts_.size(), 0, 0, 0, false, false, false});
    return true;
  }
  bool close() {
    parts_.resize(top_.first_part);
    top_ = outer_[--depth_];
    return end_value();
  }
  bool open_object() {
    open();
    top_.size_at = reserve_size();
    return true;
  }
  bool close_object() {
    fill_size(top_.size_at);
    return close();
  }

  /// Whether the member that was just written, from `begin` on, has a default that the rules leave out.
  [[nodiscard]] bool is_omitted(const struct_description& type, std::size_t index, std::size_t begin) const {
    const auto& member = type.members[index];
    if (!member.conversions.empty() || (rules_.omits == omission::marked_defaults && !member.is_defaulted))
      return false;
    auto field = bytes_of(begin, size_);
    const auto& absent = type.absent_value(index, rules_.omits);
    // The last byte tells most values apart.
    if (!absent || (!absent->empty() && absent->back() != field.back()))
      return false;
    return *absent == struct_format::take_field(field).value().value;
  }

  void sort_parts() {
    const auto own = std::span{parts_}.subspan(top_.first_part);
    const auto key = [&](const part& one) { return key_of(one); };
    if (std::ranges::is_sorted(own, {}, key))
      return;
    auto to = own.front().begin;
    std::ranges::stable_sort(own, {}, key);
    std::string sorted;
    for (auto& one : own) {
      const auto begin = to + sorted.size();
      sorted += bytes_of(one.begin, one.end);
      one = {begin, begin + one.key_end - one.begin, to + sorted.size()};
    }
    sorted.copy(&out_[to], sorted.size());
  }

  encoding_rules rules_;
  std::string out_;
  std::size_t size_ = 0;  ///< the used part of `out_`
  std::vector<part> parts_;
  container top_{};
  std::size_t depth_ = 0;
  std::size_t generation_ = 0;  ///< of the next field
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-member-init): only the first `depth_` are read
  std::array<container, struct_format::depth_max> outer_;
};

}  // namespace

std::string encode_inspected(bool (*save)(caf::serializer&, const void*), const void* value) {
  struct_writer writer{encoding_scope::current()};
  if (!save(writer, value))
    throw std::invalid_argument{"a value cannot be encoded because its inspect function failed"};
  return writer.take();
}

std::optional<std::string> encode_member(const member_description& member, const void* address,
                                         omission form) try {
  return struct_writer{{.omits = form}}.take_member(member, address);
} catch (const std::invalid_argument&) {
  return std::nullopt;
}

}  // namespace quorate::detail
