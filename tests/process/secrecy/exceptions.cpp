// SPDX-License-Identifier: BSD-3-Clause
#include "tests/process/secrecy/exceptions.hpp"

#include "runtime/machines/kv/reading.hpp"
#include "runtime/machines/kv/rows.hpp"

#include <algorithm>
#include <set>
#include <stdexcept>
#include <vector>

namespace quorate::testing::secrecy {

namespace {

using field_names = std::set<std::string>;

/// These do depend on other users' data.
const field_names store_totals{"quorate.kvs.msg.Status.keys",
                               "quorate.kvs.msg.Status.leases",
                               "quorate.kvs.msg.Status.due",
                               "quorate.kvs.msg.Status.history_bytes",
                               "quorate.kvs.msg.Status.live_bytes",
                               "quorate.etcd.pb.StatusResponse.dbSize",
                               "quorate.etcd.pb.StatusResponse.dbSizeInUse"};

/// These differ between any two clusters, or with the moment of the request.
const field_names cluster_details{"quorate.etcd.pb.ResponseHeader.cluster_id",
                                  "quorate.etcd.pb.ResponseHeader.member_id",
                                  "quorate.etcd.pb.ResponseHeader.revision",
                                  "quorate.etcd.pb.Member.ID",
                                  "quorate.etcd.pb.Member.peerURLs",
                                  "quorate.etcd.pb.Member.clientURLs",
                                  "quorate.etcd.pb.StatusResponse.leader",
                                  "quorate.etcd.pb.StatusResponse.raftIndex",
                                  "quorate.etcd.pb.StatusResponse.raftAppliedIndex",
                                  "quorate.etcd.pb.AuthStatusResponse.authRevision",
                                  "quorate.kvs.msg.Status.clock_ms",
                                  "quorate.workflow_wire.Report.event_last",
                                  "quorate.workflow_wire.Report.now_ms",
                                  "quorate.workflow_wire.Run.started_ms",
                                  "quorate.workflow_wire.Run.restarted_ms",
                                  "quorate.workflow_wire.Run.ended_ms",
                                  "quorate.workflow_wire.Run.wake_ms",
                                  "quorate.workflow_wire.Step.began_ms",
                                  "quorate.workflow_wire.Step.ended_ms"};

/// Only their signs are compared. A lease's granted TTL is compared exactly.
const field_names remaining_times{"quorate.kvs.msg.KeyValue.ttl_ms", "quorate.kvs.msg.LeaseAnswer.ttl_ms",
                                  "quorate.etcd.pb.LeaseTimeToLiveResponse.TTL"};

void clear_exceptions(google::protobuf::Message& message, bool real_nodes) {
  const auto& reflection = *message.GetReflection();
  std::vector<const google::protobuf::FieldDescriptor*> fields;
  reflection.ListFields(message, &fields);
  for (const auto* field : fields) {
    const std::string name{field->full_name()};
    if (store_totals.contains(name) || (real_nodes && cluster_details.contains(name)))
      reflection.ClearField(&message, field);
    else if (real_nodes && remaining_times.contains(name))
      reflection.SetInt64(&message, field, std::min<std::int64_t>(reflection.GetInt64(message, field), 1));
    else if (field->message_type() != nullptr && !field->is_repeated())
      clear_exceptions(*reflection.MutableMessage(&message, field), real_nodes);
    else if (field->message_type() != nullptr)
      for (int i = 0; i < reflection.FieldSize(message, field); ++i)
        clear_exceptions(*reflection.MutableRepeatedMessage(&message, field, i), real_nodes);
  }
}

/// Erases the value of each header field or JSON member that begins with `label`.
void erase_values(std::string& text, std::string_view label) {
  for (auto at = text.find(label); at != std::string::npos; at = text.find(label, at)) {
    at += label.size();
    text.erase(at, text.find_first_of(label.starts_with('\n') ? "\r" : ",}", at) - at);
  }
}

}  // namespace

std::string comparable(google::protobuf::Message& response, bool real_nodes) {
  clear_exceptions(response, real_nodes);
  return response.ShortDebugString();
}

std::string comparable_http(std::string_view path, const std::string& response) {
  auto text = response;
  for (const auto* label :
       {"\nDate:", "\nContent-Length:", "\nX-Quorate-TTL-Ms:", R"("ttl_ms":)", R"("keyspace_id":)"})
    erase_values(text, label);
  if (path.ends_with("/history"))
    for (const auto* total : {R"("keys":)", R"("leases":)", R"("bytes":)"})
      erase_values(text, total);
  if (path.starts_with("/workflows/"))
    for (const auto* time : {R"("started_ms":)", R"("began_ms":)", R"("waited_ms":)", R"("ended_ms":)"})
      erase_values(text, time);
  if (path.starts_with("/access/"))
    for (const auto* label : {R"("token":)", R"("number":)", R"("expires_in_s":)"})
      erase_values(text, label);
  // The port numbers.
  if (path == "/cluster/peers")
    std::erase_if(text, [](char c) { return c >= '0' && c <= '9'; });
  return text;
}

std::string comparable_changes(std::string_view row) {
  const kvs::change_row changes{row};
  std::string text;
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const auto change = changes.at(i);
    if (!change)
      throw std::logic_error{"a row of changes is damaged"};
    if (change->key.empty() && change->now.empty() && change->before.empty())
      continue;
    text += std::to_string(change->at.main) + " " + std::string{change->key};
    for (const auto bytes : {change->now, change->before})
      if (const auto entry = kvs::decode_entry(bytes))
        text += " {" + kvs::past_pair_of(change->key, *entry).ShortDebugString() + "}";
    text += '\n';
  }
  return text;
}

}  // namespace quorate::testing::secrecy
