// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/replicated/codec/struct_json.hpp"

#include "runtime/encoding/base64.hpp"
#include "runtime/encoding/utf8.hpp"
#include "runtime/framework/replicated/codec/json_codec.hpp"

#include <caf/detail/meta_object.hpp>
#include <caf/type_id.hpp>
#include <google/protobuf/message.h>
#include <nlohmann/json.hpp>

#include <cstddef>
#include <memory>
#include <vector>

namespace quorate::detail {

namespace {

/// CAF's own JSON writer rounds floating-point numbers to six decimals and leaves control characters unescaped.
class json_builder final : public caf::serializer {
public:
  using json = nlohmann::ordered_json;
  using type_list = caf::span<const caf::type_id_t>;

  [[nodiscard]] struct_json result() const {
    return {open_.front().empty() ? "{}" : open_.front().front().dump(), is_plain_};
  }
  bool write(const google::protobuf::Message& message) {
    const auto text = response_to_json(std::string{message.GetTypeName()}, encode_protobuf(message));
    return text && add_special(json::parse(*text));
  }

  bool begin_object(caf::type_id_t, caf::string_view) override { return open(json::object()); }
  bool end_object() override { return close(); }
  bool begin_field(caf::string_view name) override {
    fields_.push_back({to_string(name)});
    return true;
  }
  bool begin_field(caf::string_view name, bool) override { return begin_field(name); }
  bool begin_field(caf::string_view name, type_list types, std::size_t index) override {
    fields_.push_back({to_string(name), alternative_name(types[index])});
    return true;
  }
  bool begin_field(caf::string_view name, bool, type_list types, std::size_t index) override {
    return begin_field(name, types, index);
  }
  bool end_field() override {
    fields_.pop_back();
    return true;
  }
  bool begin_tuple(std::size_t) override { return open(json::array()); }
  bool end_tuple() override { return close(); }
  bool begin_sequence(std::size_t) override { return open(json::array()); }
  bool end_sequence() override { return close(); }

  bool value(caf::byte x) override { return add(static_cast<std::uint8_t>(x)); }
  bool value(bool x) override { return add(x); }
  bool value(std::int8_t x) override { return add(x); }
  bool value(std::uint8_t x) override { return add(x); }
  bool value(std::int16_t x) override { return add(x); }
  bool value(std::uint16_t x) override { return add(x); }
  bool value(std::int32_t x) override { return add(x); }
  bool value(std::uint32_t x) override { return add(x); }
  bool value(std::int64_t x) override { return add(x); }
  bool value(std::uint64_t x) override { return add(x); }
  bool value(float x) override { return add(x); }
  bool value(double x) override { return add(x); }
  bool value(long double) override { return false; }
  bool value(caf::string_view x) override {
    const std::string_view text{x.data(), x.size()};
    return encoding::is_well_formed_utf8(text) ? add(text)
                                               : add_special({{"base64", encoding::to_base64(text)}});
  }
  bool value(const std::u16string& x) override { return add_special(json::array_t(x.begin(), x.end())); }
  bool value(const std::u32string& x) override { return add_special(json::array_t(x.begin(), x.end())); }
  bool value(caf::span<const caf::byte> x) override {
    return add(encoding::to_base64({reinterpret_cast<const char*>(x.data()), x.size()}));
  }

private:
  struct open_field {
    std::string name;
    std::string alternative = {};  ///< empty unless it is a variant
  };

  bool open(json container) {
    open_.push_back(std::move(container));
    return true;
  }
  bool close() {
    auto done = std::move(open_.back());
    open_.pop_back();
    return add(std::move(done));
  }
  bool add(json item) {
    // An `inspect` that applies several values in a row would lose all but one, so it fails.
    if (open_.back().is_array()) {
      open_.back().push_back(std::move(item));
      return open_.front().size() <= 1;
    }
    if (fields_.empty() || open_.back().contains(fields_.back().name))
      return false;
    if (item.is_object() && !fields_.back().alternative.empty())
      open_.back()[variant_tag(fields_.back().name)] = fields_.back().alternative;
    open_.back()[fields_.back().name] = std::move(item);
    return true;
  }
  bool add_special(json item) {
    is_plain_ = false;
    return add(std::move(item));
  }

  std::vector<json> open_ = std::vector<json>(1, json::array());
  std::vector<open_field> fields_;
  bool is_plain_ = true;
};

}  // namespace

std::optional<inspected_type> describe_caf_type(caf::type_id_t id) {
  const auto all = caf::detail::global_meta_objects();
  if (id >= all.size() || all[id].load == nullptr)
    return std::nullopt;
  return inspected_type{all[id].padded_size, all[id].default_construct, all[id].destroy, all[id].save,
                        all[id].load};
}

std::shared_ptr<void> make_inspected(const inspected_type& type) {
  const auto storage =
      std::make_shared<std::vector<std::max_align_t>>(type.size / sizeof(std::max_align_t) + 1);
  type.construct(storage->data());
  return {storage->data(), [storage, destroy = type.destroy](void* object) { destroy(object); }};
}

std::string variant_tag(caf::string_view field) {
  return "@" + to_string(field) + "-type";
}

std::string alternative_name(caf::type_id_t id) {
  return describe_caf_type(id) ? to_string(caf::query_type_name(id)) : std::to_string(id);
}

bool names_type(std::string_view name, std::string_view full_name) {
  return name == full_name || name == full_name.substr(full_name.find_last_of(".:") + 1);
}

std::optional<bool> inspect_as_json(caf::serializer& out, const google::protobuf::Message& message) {
  auto* builder = dynamic_cast<json_builder*>(&out);
  return builder == nullptr ? std::nullopt : std::optional{builder->write(message)};
}

std::optional<struct_json> struct_to_json(const inspected_type& type, std::string_view bytes) {
  // The type's constructor and `inspect` are the user's code.
  try {
    const auto object = make_inspected(type);
    if (!decode_inspected(bytes, type.load, object.get(), {}))
      return std::nullopt;
    return inspected_to_json(type, object.get());
  } catch (...) {
    return std::nullopt;
  }
}

std::optional<struct_json> inspected_to_json(const inspected_type& type, const void* object) try {
  json_builder out;
  return type.save(out, object) ? std::optional{out.result()} : std::nullopt;
} catch (...) {
  return std::nullopt;
}

}  // namespace quorate::detail
