// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/grpc/grpc_json.hpp"

#include "runtime/etcd/grpc/json_check.hpp"
#include "runtime/ports/http/http_output.hpp"
#include "runtime/ports/http/json_text.hpp"

#include <google/protobuf/message.h>
#include <google/protobuf/util/json_util.h>
#include <nlohmann/json.hpp>

#include <memory>

namespace quorate {

namespace {

/// libprotobuf quotes the offending value, whatever its size.
constexpr std::size_t json_problem_bytes_max = 256;

std::unique_ptr<google::protobuf::Message> new_message_of(const google::protobuf::Descriptor& type) {
  return std::unique_ptr<google::protobuf::Message>{
      google::protobuf::MessageFactory::generated_factory()->GetPrototype(&type)->New()};
}

/// MIME encoders break base64 into lines, which Go accepts and libprotobuf does not. `type` is null for bytes.
void join_base64_lines(const google::protobuf::Descriptor* type, nlohmann::json& value) {
  if (value.is_string() && type == nullptr)
    std::erase_if(value.get_ref<std::string&>(), [](char c) { return c == '\r' || c == '\n'; });
  if (value.is_array())
    for (auto& element : value)
      join_base64_lines(type, element);
  for (int i = 0; type != nullptr && i < type->field_count(); ++i) {
    const auto& field = *type->field(i);
    const auto found = value.find(value.contains(field.name()) ? field.name() : field.json_name());
    if (found != value.end() && field.type() != google::protobuf::FieldDescriptor::TYPE_STRING)
      join_base64_lines(field.message_type(), *found);
  }
}

}  // namespace

status json_to_protobuf(const google::protobuf::Descriptor& type, std::string_view json, std::string& out) {
  if (const auto problem = json_problem_of(type, json); !problem.empty())
    return failure{errc::invalid_command,
                   "the body is not a valid " + std::string{type.name()} + ": " + problem};
  google::protobuf::util::JsonParseOptions options;
  options.ignore_unknown_fields = true;
  std::string joined;
  if (json.contains('\\')) {
    auto tree = nlohmann::json::parse(json);
    join_base64_lines(&type, tree);
    json = joined = tree.dump();
  }
  const auto message = new_message_of(type);
  const auto parsed =
      google::protobuf::util::JsonStringToMessage({json.data(), json.size()}, message.get(), options);
  if (!parsed.ok())
    return failure{errc::invalid_command,
                   "the body is not a valid " + std::string{type.name()} + ": " +
                       std::string{parsed.message()}.substr(0, json_problem_bytes_max)};
  out = message->SerializeAsString();
  return std::nullopt;
}

status protobuf_to_json(const google::protobuf::Descriptor& type, std::string_view message,
                        std::string& out) {
  google::protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  // Parsing first merges the parts of a repeated field, which would otherwise become duplicate keys.
  const auto parsed = new_message_of(type);
  out.clear();
  if (!parsed->ParseFromArray(message.data(), static_cast<int>(message.size())) ||
      !google::protobuf::util::MessageToJsonString(*parsed, &out, options).ok())
    return failure{errc::invalid_command,
                   "the " + std::string{type.name()} + " cannot be converted to JSON; use gRPC"};
  return std::nullopt;
}

std::string json_call_error(grpc_code code, std::string_view message) {
  std::string out = R"({"error":)";
  append_json_string(out, message);
  out += R"(,"code":)";
  append_number(out, static_cast<std::uint64_t>(code));
  out += R"(,"message":)";
  append_json_string(out, message);
  out += '}';
  return out;
}

std::string json_stream_error(grpc_code code, std::string_view message) {
  const auto number = std::to_string(static_cast<unsigned>(code));
  const auto http_status = http_status_of(code);
  // Version 1 of grpc-gateway calls the code "grpc_code", and version 2 calls it "code". etcd 3.5 is built with either.
  auto out = R"({"error":{"grpc_code":)" + number + R"(,"code":)" + number + R"(,"http_code":)" +
             std::to_string(http_status) + R"(,"message":)";
  append_json_string(out, message);
  out += R"(,"http_status":)";
  append_json_string(out, reason_phrase(http_status));
  out += "}}\n";
  return out;
}

}  // namespace quorate
