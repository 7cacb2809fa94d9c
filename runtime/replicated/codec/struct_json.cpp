// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replicated/codec/struct_json.hpp"

#include "runtime/encoding/base64.hpp"
#include "runtime/replicated/codec/value_codec.hpp"

#include <caf/detail/meta_object.hpp>
#include <caf/type_id.hpp>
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

  [[nodiscard]] std::string text() const { return open_.front().at(0).dump(); }

  bool begin_object(caf::type_id_t, caf::string_view) override { return open(json::object()); }
  bool end_object() override { return close(); }
  bool begin_field(caf::string_view name) override {
    names_.emplace_back(name.data(), name.size());
    return true;
  }
  bool begin_field(caf::string_view name, bool) override { return begin_field(name); }
  bool begin_field(caf::string_view name, type_list, std::size_t) override { return begin_field(name); }
  bool begin_field(caf::string_view name, bool, type_list, std::size_t) override { return begin_field(name); }
  bool end_field() override {
    names_.pop_back();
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
  bool value(caf::string_view x) override { return add(std::string{x.data(), x.size()}); }
  bool value(const std::u16string&) override { return false; }
  bool value(const std::u32string&) override { return false; }
  bool value(caf::span<const caf::byte> x) override {
    return add(encoding::to_base64({reinterpret_cast<const char*>(x.data()), x.size()}));
  }

private:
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
    if (open_.back().is_array())
      open_.back().push_back(std::move(item));
    else if (!names_.empty())
      open_.back()[names_.back()] = std::move(item);
    return true;
  }

  std::vector<json> open_ = std::vector<json>(1, json::array());
  std::vector<std::string> names_;
};

}  // namespace

std::optional<std::string> registered_struct_to_json(const std::string& type, std::string_view bytes) {
  const auto id = caf::query_type_id(type);
  const auto* meta = id == caf::invalid_type_id ? nullptr : caf::detail::global_meta_object(id);
  if (meta == nullptr || meta->load == nullptr)
    return std::nullopt;
  // The type's constructor and `inspect` are the user's code.
  try {
    std::vector<std::max_align_t> storage(meta->padded_size / sizeof(std::max_align_t) + 1);
    meta->default_construct(storage.data());
    const std::unique_ptr<void, decltype(meta->destroy)> object{storage.data(), meta->destroy};
    json_builder out;
    if (!decode_inspected(bytes, meta->load, object.get()) || !meta->save(out, object.get()))
      return std::nullopt;
    return out.text();
  } catch (...) {
    return std::nullopt;
  }
}

}  // namespace quorate::detail
