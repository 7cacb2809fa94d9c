// SPDX-License-Identifier: BSD-3-Clause
// Puts through etcd's gRPC API.
#include "tests/bench/peers/system_client.hpp"
#include "tests/harness/process/grpc_client.hpp"

#include <google/protobuf/unknown_field_set.h>

#include <stdexcept>

namespace quorate::bench {

namespace {

using google::protobuf::UnknownFieldSet;

// In PutRequest, RangeRequest, RangeResponse and KeyValue.
constexpr int key_field = 1;
constexpr int put_value_field = 2;
constexpr int kvs_field = 2;
constexpr int stored_value_field = 5;

/// Returns an empty string if the field is absent.
std::string bytes_field(std::string_view message, int number) {
  UnknownFieldSet fields;
  if (!fields.ParseFromArray(message.data(), static_cast<int>(message.size())))
    throw std::runtime_error{"a gRPC response is malformed"};
  for (int i = 0; i < fields.field_count(); ++i)
    if (fields.field(i).number() == number)
      return std::string{fields.field(i).length_delimited()};
  return {};
}

class etcd_put_client final : public system_client {
public:
  explicit etcd_put_client(const client_options& options) : options_(options) {
    for (std::size_t connection = 0; connection < shared_connections; ++connection)
      grpc_.connect({.port = options.ports[connection % options.ports.size()]});
  }

  void write(std::size_t slot, const write_request& request) override {
    grpc_.call(slot % shared_connections, "/etcdserverpb.KV/Put", encode(request.key, request.value),
               [this, slot](const testing::grpc_result& result) {
                 options_.on_response(slot, response_of(result));
               });
  }

  void read(std::size_t slot, const std::string& key) override {
    grpc_.call(slot % shared_connections, "/etcdserverpb.KV/Range", encode(key, {}),
               [this, slot](const testing::grpc_result& result) {
                 const auto entry = bytes_field(response_of(result), kvs_field);
                 options_.on_response(slot, bytes_field(entry, stored_value_field));
               });
  }

  void poll() override { grpc_.poll(std::chrono::milliseconds{10}); }

private:
  static std::string encode(const std::string& key, std::string_view value) {
    UnknownFieldSet fields;
    fields.AddLengthDelimited(key_field, key);
    if (!value.empty())
      fields.AddLengthDelimited(put_value_field)->assign(value);
    std::string message;
    fields.SerializeToString(&message);
    return message;
  }

  static std::string_view response_of(const testing::grpc_result& result) {
    if (result.code != grpc_code::ok)
      throw std::runtime_error{"a gRPC call has failed: " + std::string{result.error}};
    return result.response;
  }

  client_options options_;
  testing::grpc_client grpc_;
};

}  // namespace

std::unique_ptr<system_client> make_etcd_client(const client_options& options) {
  return std::make_unique<etcd_put_client>(options);
}

}  // namespace quorate::bench
