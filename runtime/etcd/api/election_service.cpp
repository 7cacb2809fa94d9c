// SPDX-License-Identifier: BSD-3-Clause
// etcd's Lock and Election services, except the calls that wait for their turn.
#include "runtime/etcd/api/election_access.hpp"
#include "runtime/etcd/api/election_keys.hpp"
#include "runtime/etcd/api/etcd.pb.h"
#include "runtime/etcd/api/services.hpp"
#include "runtime/etcd/api/watch_service.hpp"
#include "runtime/etcd/api/wire.hpp"

namespace quorate::etcd {

namespace {

constexpr known_error no_election_leader{grpc_code::unknown, "election: no leader"};
constexpr known_error not_election_leader{grpc_code::unknown, "election: not leader"};
constexpr known_error leader_key_missing{grpc_code::unknown, "\"leader\" field must be provided"};

/// Reads the oldest contender, or the one with the key `leader` if that is not empty.
client_request leader_query(const context& node, const std::string& name, std::int64_t revision,
                            const std::string& leader = {}) {
  kvs::msg::Query query;
  if (leader.empty())
    select_contender(*query.mutable_range(), name, kvs::msg::Range::ASCEND);
  else
    query.mutable_range()->set_key(leader);
  query.mutable_range()->set_revision(revision);
  return node.store_request(request_kind::read, query.SerializeAsString());
}

/// A call to Observe: reads and sends the leader at each revision that changes it. Other contenders cost
/// nothing while there is a leader.
class election_observer : public std::enable_shared_from_this<election_observer> {
public:
  election_observer(const rpc& in, std::string name)
      : node_(in.node), watches_(in.watches), call_(in.call), name_(std::move(name)) {}

  void start() {
    const auto self = shared_from_this();
    call_->set_handlers({.on_writable = [self] {
      if (std::exchange(self->stalled_, false))
        self->read();
    }});
    node_.end_without_leader(call_);
    node_.admit(call_, {.audited = audit_class::read, .needs = {need_of_contenders(node_, name_)}},
                [self](principal who) {
                  self->who_ = std::move(who);
                  self->monitor_access();
                  self->read();
                });
  }

private:
  void monitor_access() {
    access_.emplace(node_, who_, std::vector{need_of_contenders(node_, name_)},
                    [this](const error& why) { fail(*call_, why); });
  }

  void read() {
    if (call_->ended())
      return;
    if (const auto denied = access_->denial())
      return fail(*call_, *denied);
    stalled_ = !call_->writable();
    if (stalled_)
      return;
    auto request = leader_query(node_, name_, revision_, proclaimed_);
    request.who = who_;
    node_.submit(std::move(request),
                 [self = shared_from_this()](const client_reply& reply) { self->on_leader(reply); });
  }

  void on_leader(const client_reply& reply) {
    using namespace kvs::msg;
    if (call_->ended())
      return;
    if (reply.code == errc::compacted)
      return on_changes({});
    // `read` ends the call if the user has lost access, and not only changed the password.
    if (is_transient(reply.code) || reply.code == errc::forbidden) {
      retry_ = node_.server().after(election_retry_interval, [this] { read(); });
      return;
    }
    if (!succeeded(*call_, reply))
      return;
    const auto answer = reply.body.view();
    const auto at = revision_ != 0 ? revision_ : number_in(answer, RangeAnswer::kRevisionFieldNumber);
    const auto leader = bytes_in(answer, RangeAnswer::kEntriesFieldNumber);
    const auto written_at = number_in(leader, KeyValue::kModRevisionFieldNumber);
    const std::string key{bytes_in(leader, KeyValue::kKeyFieldNumber)};
    if (!leader.empty() && (key != leader_ || written_at != leader_written_at_)) {
      std::string response;
      node_.append_header(response, at);
      append_key_value(response, 2, leader);
      call_->send(response);
    }
    leader_ = key;
    leader_written_at_ = written_at;
    wait_ = watches_.wait_for_change({.key = key.empty() ? contenders_begin(name_) : key,
                                      .range_end = key.empty() ? contenders_end(name_) : "",
                                      .start_revision = at + 1},
                                     [weak = weak_from_this()](const std::vector<key_change>& changes) {
                                       if (const auto self = weak.lock())
                                         self->on_changes(changes);
                                     });
  }

  /// Without changes, it continues in the present.
  void on_changes(const std::vector<key_change>& changes) {
    revision_ = changes.empty() ? 0 : changes[0].revision;
    proclaimed_ = changes.size() == 1 && !changes[0].deleted ? leader_ : "";
    read();
  }

  context& node_;
  watch_service& watches_;
  grpc_call_ptr call_;
  std::string name_;
  principal who_;
  std::int64_t revision_ = 0;  ///< of the next read; 0: the present
  std::string proclaimed_;     ///< the leader's key, if the next read is known to find it
  std::string leader_;         ///< the key that the last read has found
  std::int64_t leader_written_at_ = 0;
  std::optional<access_monitor> access_;
  bool stalled_ = false;
  change_wait wait_;
  grpc_timer retry_;
};

void respond_to_proclaim(context& node, const grpc_call_ptr& call, const payload& request,
                         const principal& who, std::string_view answer) {
  using namespace kvs::msg;
  if (number_in(bytes_in(answer, Answer::kTxnFieldNumber), TxnAnswer::kSucceededFieldNumber) == 0)
    return fail(*call, not_election_leader);
  respond_with_header(node, call, request, who, answer);
}

void respond_with_leader(context& node, const grpc_call_ptr& call, const payload&, const principal&,
                         std::string_view answer) {
  using kvs::msg::RangeAnswer;
  const auto leader = bytes_in(answer, RangeAnswer::kEntriesFieldNumber);
  if (leader.empty())
    return fail(*call, no_election_leader);
  node.reply_with(*call, number_in(answer, RangeAnswer::kRevisionFieldNumber),
                  [leader](std::string& out) { append_key_value(out, 2, leader); });
}

void execute_command(const rpc& in, const kvs::msg::Command& command, responder respond) {
  in.node.execute(in.call, in.node.store_request(request_kind::write, command.SerializeAsString()), respond);
}

}  // namespace

void serve_unlock(const rpc& in) {
  pb::UnlockRequest request;
  if (!in.parse(request))
    return;
  kvs::msg::Command command;
  command.mutable_delete_range()->set_key(request.key());
  execute_command(in, command, respond_with_header);
}

void serve_proclaim(const rpc& in) {
  pb::ProclaimRequest request;
  if (!in.parse(request))
    return;
  if (!request.has_leader())
    return fail(*in.call, leader_key_missing);
  const auto& leader = request.leader();
  kvs::msg::Command command;
  auto& put = *if_created_at(command, leader.key(), leader.rev()).add_success()->mutable_put();
  put.set_key(leader.key());
  put.set_value(std::move(*request.mutable_value()));
  put.set_lease(leader.lease());
  execute_command(in, command, respond_to_proclaim);
}

void serve_resign(const rpc& in) {
  pb::ResignRequest request;
  if (!in.parse(request))
    return;
  if (!request.has_leader())
    return fail(*in.call, leader_key_missing);
  const auto& leader = request.leader();
  kvs::msg::Command command;
  if_created_at(command, leader.key(), leader.rev())
      .add_success()
      ->mutable_delete_range()
      ->set_key(leader.key());
  execute_command(in, command, respond_with_header);
}

void serve_leader(const rpc& in) {
  pb::LeaderRequest request;
  if (in.parse(request))
    in.node.execute(in.call, leader_query(in.node, request.name(), 0), respond_with_leader);
}

void serve_observe(const rpc& in) {
  pb::LeaderRequest request;
  if (in.parse(request))
    std::make_shared<election_observer>(in, request.name())->start();
}

}  // namespace quorate::etcd
