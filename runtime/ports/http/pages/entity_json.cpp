// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/pages/entity_json.hpp"

#include "actors/bytes.hpp"
#include "runtime/encoding/hex.hpp"
#include "runtime/framework/effects/entity_requests.hpp"
#include "runtime/framework/replicated/codec/json_codec.hpp"
#include "runtime/framework/replicated/codec/struct_json.hpp"
#include "runtime/framework/replicated/ordered_keys.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/kv_json.hpp"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>
#include <nlohmann/json.hpp>

#include <algorithm>

namespace quorate::pages {

namespace {

using detail::stored_collection;

/// Returns nothing if the key has another type, or a string that is not UTF-8.
std::optional<std::string> stored_key_json(const stored_collection& declared, std::string_view encoded) try {
  auto parts = nlohmann::json::array();
  for (const auto& part : declared.key) {
    const auto is_negative = encoded.starts_with('n');
    if (part.is_string)
      parts.push_back(detail::take_key_string(encoded));
    else if (const auto bits = detail::take_key_integer(encoded, part.least, part.most); is_negative)
      parts.push_back(static_cast<std::int64_t>(bits));
    else
      parts.push_back(bits);
  }
  return encoded.empty() ? std::optional{(parts.size() == 1 ? parts.front() : parts).dump()} : std::nullopt;
} catch (const std::exception&) {
  return std::nullopt;
}

std::optional<detail::struct_json> stored_value_json(const stored_collection& declared,
                                                     std::string_view stored) {
  const auto current = declared.with_conversions().in_current_generation(stored);
  if (!current)
    return std::nullopt;
  const std::string_view encoded = *current;
  if (declared.type != nullptr)
    return detail::struct_to_json(*declared.type, encoded);
  auto text = declared.prototype != nullptr
                  ? response_to_json(std::string{declared.prototype->GetDescriptor()->full_name()}, encoded)
                  : std::nullopt;
  // JSON lacks the fields that this program does not know.
  return text ? std::optional{detail::struct_json{std::move(*text), false}} : std::nullopt;
}

void append_key_part(std::string& out, const stored_collection::key_part& part, const nlohmann::json& given) {
  if (part.is_string && given.is_string())
    return detail::append_key_string(out, given.get_ref<const std::string&>());
  if (!part.is_string && given.is_number_unsigned() && given.get<std::uint64_t>() <= part.most)
    return detail::append_key_integer(out, false, given.get<std::uint64_t>());
  if (!part.is_string && given.is_number_integer() && !given.is_number_unsigned() &&
      given.get<std::int64_t>() >= part.least)
    return detail::append_key_integer(out, given.get<std::int64_t>() < 0,
                                      static_cast<std::uint64_t>(given.get<std::int64_t>()));
  throw std::invalid_argument{part.is_string ? "expected a string"
                                             : "expected an integer from " + std::to_string(part.least) +
                                                   " to " + std::to_string(part.most)};
}

}  // namespace

bool fits_stored_type(const stored_collection& declared, std::string_view encoded) {
  return (declared.type == nullptr && declared.prototype == nullptr) ||
         stored_value_json(declared, encoded).has_value();
}

std::string version_text(std::uint64_t version) {
  std::string bytes;
  put_little(bytes, version);
  return version == 0 ? "none" : encoding::to_hex(bytes);
}

void append_entity_row(std::string& out, const effect_wire::EntityRow& row, const replicated_actor& actor) {
  const auto* own = actor.find_stored(row.name(), row.has_entry());
  append_bytes_field(out += '{', "name", row.name());
  if (const auto key = own != nullptr && row.has_entry() ? stored_key_json(*own, row.entry()) : std::nullopt)
    out.append(R"(,"entry":)").append(*key);
  if (row.has_entry())
    append_json_string(out += R"(,"entry_base64":)", base64(row.entry()));
  append_json_string(out += R"(,"version":)", version_text(row_version(row.value())));
  const auto value = own != nullptr ? stored_value_json(*own, row.value()) : std::nullopt;
  if (value)
    out.append(R"(,"value":)").append(value->text);
  if (!value || !value->is_plain)
    append_json_string(out += R"(,"value_base64":)", base64(row.value()));
  out += '}';
}

std::string stored_key_from_json(const stored_collection& declared, const nlohmann::json& key) {
  const auto parts = declared.key.size() == 1 ? nlohmann::json::array({key}) : key;
  if (!parts.is_array() || parts.size() != declared.key.size())
    throw std::invalid_argument{"expected an array of " + std::to_string(declared.key.size()) + " elements"};
  std::string encoded;
  for (std::size_t index = 0; index < parts.size(); ++index)
    append_key_part(encoded, declared.key[index], parts[index]);
  return encoded;
}

std::string stored_value_from_json(const stored_collection& declared, const nlohmann::json& value) {
  if (declared.prototype == nullptr && declared.type == nullptr)
    throw std::invalid_argument{"its type has no JSON form"};
  return declared.with_conversions().tagged(
      declared.prototype != nullptr
          ? message_from_json(*declared.prototype, value.dump())
          : detail::struct_from_json(*declared.type, value.dump(), detail::json_origin::node));
}

}  // namespace quorate::pages
