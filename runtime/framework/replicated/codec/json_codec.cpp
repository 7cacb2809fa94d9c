// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/replicated/codec/json_codec.hpp"

#include "runtime/encoding/base64.hpp"
#include "runtime/framework/replicated/codec/struct_json.hpp"
#include "runtime/framework/replicated/codec/value_codec.hpp"

#include <google/protobuf/message.h>
#include <google/protobuf/stubs/common.h>
#include <google/protobuf/util/json_util.h>

#include <memory>
#include <stdexcept>
#include <vector>

namespace quorate {

namespace {

template <class T>
std::optional<std::string> basic_to_json(std::string_view bytes) {
  auto json = detail::struct_to_json(detail::description_of<T>, bytes);
  return json ? std::optional{std::move(json->text)} : std::nullopt;
}

std::optional<std::string> protobuf_to_json(const std::string& type_name, std::string_view bytes) {
  namespace pb = google::protobuf;
  const auto* type = pb::DescriptorPool::generated_pool()->FindMessageTypeByName(type_name);
  if (type == nullptr)
    return std::nullopt;
  const std::unique_ptr<pb::Message> message{
      pb::MessageFactory::generated_factory()->GetPrototype(type)->New()};
  pb::util::JsonPrintOptions options;
#if GOOGLE_PROTOBUF_VERSION >= 5026000
  options.always_print_fields_with_no_presence = true;
#else
  options.always_print_primitive_fields = true;
#endif
  options.preserve_proto_field_names = true;
  std::string json;
  if (!detail::decode_protobuf(bytes, *message) ||
      !pb::util::MessageToJsonString(*message, &json, options).ok())
    return std::nullopt;
  return json;
}

auto& registered_types() {
  static std::vector<std::pair<std::string (*)(), const detail::inspected_type*>> types;
  return types;
}

std::optional<detail::struct_json> stored_json(const std::string& name, std::string_view bytes) {
  if (auto json = protobuf_to_json(name, bytes))
    return detail::struct_json{std::move(*json)};
  if (const auto type = detail::describe_caf_type(caf::query_type_id(name)))
    if (auto json = detail::struct_to_json(*type, bytes))
      return json;
  // Two actors may use one name. Decoding skips unknown fields, so the type that shows the most fits best.
  std::optional<detail::struct_json> best;
  for (const auto& [name_of, type] : registered_types())
    if (type != nullptr && name_of() == name)
      if (auto json = detail::struct_to_json(*type, bytes);
          json && (!best || json->text.size() > best->text.size()))
        best = {std::move(json->text), false};
  return best;
}

}  // namespace

bool detail::register_message_name(std::string (*name)(), const inspected_type* type) noexcept {
  registered_types().emplace_back(name, type);
  return true;
}

std::vector<detail::inspected_type> detail::stored_types_named(const std::string& name) {
  if (const auto type = describe_caf_type(caf::query_type_id(name)))
    return {*type};
  std::vector<inspected_type> types;
  for (const auto& [name_of, type] : registered_types())
    if (type != nullptr && name_of() == name)
      types.push_back(*type);
  return types;
}

std::optional<std::string> detail::registered_name(const inspected_type* type) {
  for (const auto& [name_of, registered] : registered_types())
    if (registered == type)
      return name_of();
  return std::nullopt;
}

std::string message_from_json(const google::protobuf::Message& prototype, std::string_view json) {
  const std::unique_ptr<google::protobuf::Message> message{prototype.New()};
  const auto parsed = google::protobuf::util::JsonStringToMessage(std::string{json}, message.get());
  if (!parsed.ok()) {
    // Protobuf starts with the path of the field, which is empty at the root.
    const std::string reason{parsed.message()};
    throw std::invalid_argument{reason.starts_with(": ") ? reason.substr(2) : reason};
  }
  return detail::encode_protobuf(*message);
}

bool has_json_form(std::string_view response_name) {
  return response_name != "struct";
}

std::optional<std::string> response_to_json(const std::string& response_name, std::string_view bytes) {
  if (response_name == "void")
    return "{}";
  if (response_name == "bool")
    return basic_to_json<bool>(bytes);
  if (response_name == "int64")
    return basic_to_json<std::int64_t>(bytes);
  if (response_name == "uint64")
    return basic_to_json<std::uint64_t>(bytes);
  if (response_name == "double")
    return basic_to_json<double>(bytes);
  if (response_name == "string")
    return basic_to_json<std::string>(bytes);
  return protobuf_to_json(response_name, bytes);
}

std::optional<std::string> response_to_json(const std::string& response_name, std::string_view bytes,
                                            const detail::inspected_type* type) {
  if (has_json_form(response_name) || type == nullptr)
    return response_to_json(response_name, bytes);
  auto json = detail::struct_to_json(*type, bytes);
  return json ? std::optional{std::move(json->text)} : std::nullopt;
}

std::optional<std::string> stored_message_to_json(const std::string& type, std::string_view bytes) {
  auto json = stored_json(type, bytes);
  return json ? std::optional{std::move(json->text)} : std::nullopt;
}

std::string stored_message_from_json(const std::string& type, std::string_view json) {
  namespace pb = google::protobuf;
  std::string reason = "this node's program cannot read that type from JSON";
  // Two actors may use one name.
  for (const auto& [name_of, inspected] : registered_types()) {
    if (name_of() != type)
      continue;
    try {
      if (const auto* message = pb::DescriptorPool::generated_pool()->FindMessageTypeByName(type))
        return message_from_json(*pb::MessageFactory::generated_factory()->GetPrototype(message), json);
      if (inspected != nullptr)
        return detail::struct_from_json(*inspected, json);
    } catch (const std::exception& e) {
      reason = e.what();
    } catch (...) {
      reason = "its inspect function refuses the value";
    }
  }
  throw std::invalid_argument{reason};
}

std::string stored_body_fields(const std::string& type, std::string_view bytes) {
  const auto json = stored_json(type, bytes);
  if (json && json->is_plain)
    return R"("body":)" + json->text;
  // Clients of earlier releases expect the bytes of all other messages.
  return (json ? R"("body":)" + json->text + "," : "") + R"("body_base64":")" + encoding::to_base64(bytes) +
         '"';
}

}  // namespace quorate
