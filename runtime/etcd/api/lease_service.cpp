// SPDX-License-Identifier: BSD-3-Clause
// etcd's Lease service.
#include "runtime/etcd/api/etcd.pb.h"
#include "runtime/etcd/api/services.hpp"
#include "runtime/etcd/api/wire.hpp"
#include "runtime/machines/kv/kv.pb.h"
#include "runtime/machines/kv/limits.hpp"

#include <algorithm>
#include <random>
#include <vector>

namespace quorate::etcd {

namespace {

constexpr std::int64_t lease_seconds_min = kvs::lease_ms_min / 1'000;
constexpr std::int64_t lease_seconds_max = kvs::ttl_ms_max / 1'000;

void respond_to_grant(context& node, const grpc_call_ptr& call, const payload&, const principal&,
                      std::string_view answer) {
  using namespace kvs::msg;
  const auto lease = bytes_in(answer, Answer::kLeaseFieldNumber);
  node.reply_with(*call, number_in(answer, Answer::kRevisionFieldNumber), [lease](std::string& out) {
    append_number(out, 2, number_in(lease, LeaseAnswer::kIdFieldNumber));
    append_number(out, 3, number_in(lease, LeaseAnswer::kGrantedMsFieldNumber) / 1'000);
  });
}

/// Responds once all keys are gone. A lease with very many takes several commands.
void respond_to_revoke(context& node, const grpc_call_ptr& call, const payload& request, const principal& who,
                       std::string_view answer) {
  using namespace kvs::msg;
  if (number_in(bytes_in(answer, Answer::kDeleteRangeFieldNumber), DeleteAnswer::kMoreFieldNumber) == 0)
    return respond_with_header(node, call, request, who, answer);
  auto again = node.store_request(request_kind::write, node.message_in(request));
  again.who = who;
  again.timeout = node.timeout_of(*call);
  node.submit(std::move(again), [&node, call, request, who](const client_reply& reply) {
    if (call->ended())
      return;
    if (reply.code == errc::ok)
      return respond_to_revoke(node, call, request, who, reply.body.view());
    // The lease has ended in any case, and the store's clock deletes the remaining keys.
    node.reply(*call, node.local_revision());
  });
}

void respond_to_time_to_live(context& node, const grpc_call_ptr& call, const payload&, const principal&,
                             std::string_view answer) {
  kvs::msg::LeaseAnswers leases;
  if (!leases.ParseFromArray(answer.data(), static_cast<int>(answer.size())) || leases.list_size() != 1)
    return fail(*call, errors::unreadable_answer);
  node.reply_with(*call, leases.revision(), [&lease = leases.list(0)](std::string& out) {
    append_number(out, 2, lease.id());
    append_number(out, 3, lease.ttl_ms() < 0 ? -1 : lease.ttl_ms() / 1'000);
    append_number(out, 4, lease.granted_ms() / 1'000);
    for (const auto& key : lease.keys())
      append_bytes(out, 5, key);
  });
}

void respond_to_leases(context& node, const grpc_call_ptr& call, const payload&, const principal&,
                       std::string_view answer) {
  using namespace kvs::msg;
  node.reply_with(*call, number_in(answer, LeaseAnswers::kRevisionFieldNumber), [answer](std::string& out) {
    for (field_reader in{answer}; in.next();)
      if (in.field() == LeaseAnswers::kListFieldNumber &&
          number_in(in.bytes(), LeaseAnswer::kTtlMsFieldNumber) >= 0)
        append_message(out, 2,
                       [&] { append_number(out, 1, number_in(in.bytes(), LeaseAnswer::kIdFieldNumber)); });
  });
}

/// Renews the leases that a stream names, with one command at a time, so that responses keep their order.
class keep_alive_stream : public std::enable_shared_from_this<keep_alive_stream> {
public:
  keep_alive_stream(context& node, grpc_call_ptr call) : node_(node), call_(std::move(call)) {}

  void on_message(std::string_view message) {
    std::int64_t id = 0;
    field_reader in{message};
    while (in.next())
      if (in.field() == 1)
        id = in.number();
    if (in.malformed())
      return fail(*call_, errors::malformed);
    waiting_.push_back(id);
    if (waiting_.size() >= batch_max || !call_->writable())
      call_->pause_input();
    proceed();
  }

  void on_half_close() {
    input_ended_ = true;
    proceed();
  }

  void proceed() {
    if (busy_ || call_->ended())
      return;
    if (waiting_.empty()) {
      if (input_ended_)
        call_->finish();
      return;
    }
    if (!call_->writable())
      return;
    busy_ = true;
    // Posted, so that the requests of this turn share a command.
    node_.server().post([self = shared_from_this()] { self->authorize(); });
  }

private:
  static constexpr std::size_t batch_max = kvs::keep_alives_max;

  void authorize() {
    kvs::msg::Command command;
    const auto end = waiting_.begin() + static_cast<std::ptrdiff_t>(std::min(waiting_.size(), batch_max));
    command.mutable_keep_alive()->mutable_ids()->Add(waiting_.begin(), end);
    waiting_ = std::vector<std::int64_t>(end, waiting_.end());
    call_->resume_input();
    auto request = node_.store_request(request_kind::write, command.SerializeAsString());
    const auto name_leases = [request](request_guard& guard) {
      if (guard.is_audited())
        guard.name_keys(request);
      return true;
    };
    node_.admit(call_, {.audited = audit_class::write, .bytes = request.body.size(), .more = name_leases},
                [self = shared_from_this(), request](principal who) mutable {
                  request.who = std::move(who);
                  self->node_.submit(std::move(request),
                                     [self](const client_reply& reply) { self->respond(reply); });
                });
  }

  void respond(const client_reply& reply) {
    kvs::msg::Answer answer;
    if (!read_answer(*call_, reply, answer))
      return;
    std::string response;
    for (const auto& lease : answer.leases().list()) {
      response.clear();
      node_.append_header(response, answer.revision());
      append_number(response, 2, lease.id());
      append_number(response, 3, lease.ttl_ms() / 1'000);
      call_->send(response);
    }
    busy_ = false;
    proceed();
  }

  context& node_;
  grpc_call_ptr call_;
  std::vector<std::int64_t> waiting_;
  bool busy_ = false;
  bool input_ended_ = false;
};

}  // namespace

std::int64_t draw_lease_id() {
  thread_local std::random_device source;
  return std::uniform_int_distribution<std::int64_t>{1, INT64_MAX}(source);
}

void serve_lease_grant(const rpc& in) {
  pb::LeaseGrantRequest request;
  if (!in.parse(request))
    return;
  if (request.ttl() > lease_seconds_max)
    return fail(*in.call, errors::ttl_too_large);
  kvs::msg::Command command;
  command.mutable_grant()->set_id(request.id() != 0 ? request.id() : draw_lease_id());
  command.mutable_grant()->set_ttl(std::max(request.ttl(), lease_seconds_min));
  in.node.execute(in.call, in.node.store_request(request_kind::write, command.SerializeAsString()),
                  respond_to_grant);
}

void serve_lease_revoke(const rpc& in) {
  pb::LeaseID request;
  if (!in.parse(request))
    return;
  kvs::msg::Command command;
  command.mutable_revoke()->set_id(request.id());
  in.node.execute(in.call, in.node.store_request(request_kind::write, command.SerializeAsString()),
                  respond_to_revoke);
}

void serve_lease_time_to_live(const rpc& in) {
  pb::LeaseTimeToLiveRequest request;
  if (!in.parse(request))
    return;
  kvs::msg::Query query;
  query.mutable_lease()->set_id(request.id());
  query.mutable_lease()->set_keys(request.keys());
  query.mutable_lease()->set_single(true);
  in.node.execute(in.call, in.node.store_request(request_kind::read, query.SerializeAsString()),
                  respond_to_time_to_live);
}

void serve_lease_leases(const rpc& in) {
  kvs::msg::Query query;
  query.mutable_lease()->set_visible_only(true);
  in.node.execute(in.call, in.node.store_request(request_kind::read, query.SerializeAsString()),
                  respond_to_leases);
}

void open_lease_keep_alive(context& node, const grpc_call_ptr& call) {
  const auto stream = std::make_shared<keep_alive_stream>(node, call);
  node.end_without_leader(call);
  call->set_handlers({.on_message = [stream](std::string_view message) { stream->on_message(message); },
                      .on_half_close = [stream] { stream->on_half_close(); },
                      .on_writable = [stream] { stream->proceed(); }});
}

}  // namespace quorate::etcd
