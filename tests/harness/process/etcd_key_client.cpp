// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/process/etcd_key_client.hpp"

#include "runtime/etcd/api/etcd.pb.h"

namespace quorate::testing {

namespace {

key_reply::fate fate_of_call(const grpc_result& result) {
  using enum key_reply::fate;
  switch (result.code) {
  case grpc_code::ok:
    return executed;
  case grpc_code::resource_exhausted:
    return refused;
  case grpc_code::unavailable:
    // After this text, Go's etcd client sends a write again.
    return result.error == "there is no connection available" ? refused : unknown;
  case grpc_code::deadline_exceeded:
    return unknown;
  default:
    return unexpected;
  }
}

}  // namespace

etcd_key_client::etcd_key_client(const endpoint& node, std::chrono::milliseconds timeout,
                                 std::chrono::milliseconds patience)
    : connection_(client_.connect({.host = node.host,
                                   .port = node.port,
                                   .metadata = {{"grpc-timeout", std::to_string(timeout.count()) + "m"}}})),
      patience_(patience) {}

key_reply etcd_key_client::call(std::string_view path, const std::string& request, std::string& response) {
  key_reply reply;
  client_.call(connection_, path, request, [&](const grpc_result& result) {
    reply.what = fate_of_call(result);
    reply.error = std::string{to_string(result.code)}.append(" ").append(result.error);
    response = result.response;
  });
  for (const auto until = std::chrono::steady_clock::now() + patience_; client_.in_flight() > 0;) {
    if (std::chrono::steady_clock::now() > until)
      client_.disconnect(connection_);
    client_.poll(std::chrono::milliseconds{100});
  }
  return reply;
}

key_reply etcd_key_client::put(const std::string& key, const std::string& value) {
  etcd::pb::PutRequest request;
  request.set_key(key);
  request.set_value(value);
  std::string bytes;
  auto reply = call("/etcdserverpb.KV/Put", request.SerializeAsString(), bytes);
  if (etcd::pb::PutResponse response; response.ParseFromString(bytes))
    reply.revision = response.header().revision();
  return reply;
}

key_reply etcd_key_client::get(const std::string& key) {
  etcd::pb::RangeRequest request;
  request.set_key(key);
  std::string bytes;
  auto reply = call("/etcdserverpb.KV/Range", request.SerializeAsString(), bytes);
  if (etcd::pb::RangeResponse response; response.ParseFromString(bytes) && response.kvs_size() > 0)
    reply.value = response.kvs(0).value();
  return reply;
}

}  // namespace quorate::testing
