// SPDX-License-Identifier: BSD-3-Clause
// The table of etcd's methods: their gRPC and JSON paths, message types and handlers.
#include "runtime/etcd/api/etcd.pb.h"
#include "runtime/etcd/api/request_check.hpp"
#include "runtime/etcd/api/services.hpp"
#include "runtime/etcd/api/watch_service.hpp"
#include "runtime/machines/kv/large_requests.hpp"

namespace quorate::etcd {

namespace {

class method_table {
public:
  using handler = void (*)(const rpc&);
  using json_names = std::initializer_list<std::string_view>;

  method_table(context& node, watch_service& watches) : node_(node), watches_(watches) {}

  /// The methods that follow belong to this service.
  void begin_service(std::string_view name) { service_ = name; }

  template <class Request, class Response>
  void unary(std::string_view name, json_names json, handler serve) {
    add_with_request(describe(name, json, Request::descriptor(), Response::descriptor()), serve);
  }

  template <class Request, class Response>
  void server_stream(std::string_view name, json_names json, handler serve) {
    auto method = describe(name, json, Request::descriptor(), Response::descriptor());
    method.streams_responses = true;
    add_with_request(std::move(method), serve);
  }

  template <class Request, class Response>
  void stream(std::string_view name, json_names json, std::function<void(const grpc_call_ptr&)> open) {
    auto method = describe(name, json, Request::descriptor(), Response::descriptor());
    method.streams_responses = true;
    method.on_open = [&node = node_, open = std::move(open)](const grpc_call_ptr& call) {
      node.traffic().begin_stream(*call);
      if (node.check_available(*call))
        open(call);
    };
    node_.traffic().add_method(method);
    node_.server().add(std::move(method));
  }

  /// From now on, methods are served even if the cluster cannot serve the etcd API.
  void skip_availability_check() { checked_ = false; }

private:
  [[nodiscard]] grpc_method describe(std::string_view name, json_names json,
                                     const google::protobuf::Descriptor* request,
                                     const google::protobuf::Descriptor* response) const {
    grpc_method method;
    method.path.append("/").append(service_).append("/").append(name);
    for (const auto path : node_.options().serves_json ? json : json_names{})
      for (const auto* prefix : {"/v3/", "/v3beta/"})
        method.json_paths.emplace_back(prefix).append(path);
    method.request_type = request;
    method.response_type = response;
    method.accepts = [request, &node = node_](grpc_call& call, std::string_view message) {
      const auto is_large = node.has_large_limits() && request == pb::TxnRequest::descriptor();
      const auto why =
          check_request(*request, message, is_large ? kvs::large_request_fields_max / 2 : request_fields_max);
      if (why)
        fail(call, *why);
      return !why;
    };
    // Only the KV service has responses that can be too large to send.
    method.may_write = service_ == "etcdserverpb.KV" && name != "Range";
    return method;
  }

  void add_with_request(grpc_method method, handler serve) {
    method.on_request = [&node = node_, &watches = watches_, serve,
                         checked = checked_](const grpc_call_ptr& call, std::string_view request) {
      node.traffic().begin_stream(*call);
      if (!checked || node.check_available(*call))
        serve({node, watches, call, request});
    };
    node_.traffic().add_method(method);
    node_.server().add(std::move(method));
  }

  context& node_;
  watch_service& watches_;
  std::string_view service_;
  bool checked_ = true;
};

void add_data_methods(method_table& table, context& node, watch_service& watches) {
  using namespace pb;
  table.begin_service("etcdserverpb.KV");
  table.unary<RangeRequest, RangeResponse>("Range", {"kv/range"}, serve_range);
  table.unary<PutRequest, PutResponse>("Put", {"kv/put"}, serve_put);
  table.unary<DeleteRangeRequest, DeleteRangeResponse>("DeleteRange", {"kv/deleterange"}, serve_delete_range);
  table.unary<TxnRequest, TxnResponse>("Txn", {"kv/txn"}, serve_txn);
  table.unary<CompactionRequest, HeaderResponse>("Compact", {"kv/compaction"}, serve_compact);

  table.begin_service("etcdserverpb.Watch");
  table.stream<WatchRequest, WatchResponse>("Watch", {"watch"},
                                            [&watches](const grpc_call_ptr& call) { watches.open(call); });

  table.begin_service("etcdserverpb.Lease");
  table.unary<LeaseGrantRequest, LeaseGrantResponse>("LeaseGrant", {"lease/grant"}, serve_lease_grant);
  table.unary<LeaseID, HeaderResponse>("LeaseRevoke", {"lease/revoke", "kv/lease/revoke"},
                                       serve_lease_revoke);
  table.unary<LeaseTimeToLiveRequest, LeaseTimeToLiveResponse>(
      "LeaseTimeToLive", {"lease/timetolive", "kv/lease/timetolive"}, serve_lease_time_to_live);
  table.unary<Empty, LeaseLeasesResponse>("LeaseLeases", {"lease/leases", "kv/lease/leases"},
                                          serve_lease_leases);
  table.stream<LeaseID, LeaseKeepAliveResponse>(
      "LeaseKeepAlive", {"lease/keepalive"},
      [&node](const grpc_call_ptr& call) { open_lease_keep_alive(node, call); });

  table.begin_service("v3lockpb.Lock");
  table.unary<LockRequest, LockResponse>("Lock", {"lock/lock"}, serve_lock);
  table.unary<UnlockRequest, HeaderResponse>("Unlock", {"lock/unlock"}, serve_unlock);

  table.begin_service("v3electionpb.Election");
  table.unary<CampaignRequest, CampaignResponse>("Campaign", {"election/campaign"}, serve_campaign);
  table.unary<ProclaimRequest, HeaderResponse>("Proclaim", {"election/proclaim"}, serve_proclaim);
  table.unary<LeaderRequest, LeaderResponse>("Leader", {"election/leader"}, serve_leader);
  table.server_stream<LeaderRequest, LeaderResponse>("Observe", {"election/observe"}, serve_observe);
  table.unary<ResignRequest, HeaderResponse>("Resign", {"election/resign"}, serve_resign);
}

void add_cluster_methods(method_table& table, bool is_etcd_mode) {
  using namespace pb;
  table.begin_service("etcdserverpb.Cluster");
  table.unary<MemberListRequest, MembersResponse>("MemberList", {"cluster/member/list"}, serve_member_list);
  table.unary<MemberRemoveRequest, MembersResponse>("MemberRemove", {"cluster/member/remove"},
                                                    serve_member_remove);
  table.unary<MemberAddRequest, MemberAddResponse>("MemberAdd", {"cluster/member/add"},
                                                   is_etcd_mode ? serve_member_add : serve_member_change);
  table.unary<MemberUpdateRequest, MembersResponse>("MemberUpdate", {"cluster/member/update"},
                                                    is_etcd_mode ? serve_member_update : serve_member_change);
  table.unary<MemberRemoveRequest, MembersResponse>(
      "MemberPromote", {"cluster/member/promote"}, is_etcd_mode ? serve_member_promote : serve_member_change);

  table.begin_service("etcdserverpb.Maintenance");
  table.unary<Empty, StatusResponse>("Status", {"maintenance/status"}, serve_status);
  table.unary<AlarmRequest, AlarmResponse>("Alarm", {"maintenance/alarm"}, serve_alarm);
  table.unary<Empty, HashResponse>("Hash", {"maintenance/hash"}, serve_hash);
  table.unary<HashKVRequest, HashKVResponse>("HashKV", {"maintenance/hashkv"}, serve_hash_kv);
  table.unary<Empty, HeaderResponse>("Defragment", {"maintenance/defragment"}, serve_without_effect);
  table.unary<MoveLeaderRequest, HeaderResponse>("MoveLeader", {"maintenance/transfer-leadership"},
                                                 serve_move_leader);
  table.unary<Empty, Empty>("Downgrade", {"maintenance/downgrade"}, serve_downgrade);
  table.server_stream<Empty, SnapshotResponse>("Snapshot", {"maintenance/snapshot"}, serve_snapshot);
}

void add_auth_methods(method_table& table) {
  using namespace pb;
  table.begin_service("etcdserverpb.Auth");
  table.unary<Empty, HeaderResponse>("AuthEnable", {"auth/enable"}, serve_auth_enable);
  table.unary<Empty, HeaderResponse>("AuthDisable", {"auth/disable"}, serve_auth_disable);
  table.unary<Empty, AuthStatusResponse>("AuthStatus", {"auth/status"}, serve_auth_status);
  table.unary<AuthenticateRequest, AuthenticateResponse>("Authenticate", {"auth/authenticate"},
                                                         serve_authenticate);
  table.unary<AuthUserAddRequest, HeaderResponse>("UserAdd", {"auth/user/add"}, serve_user_add);
  table.unary<AuthNameRequest, AuthRolesResponse>("UserGet", {"auth/user/get"}, serve_user_get);
  table.unary<Empty, AuthUserListResponse>("UserList", {"auth/user/list"}, serve_user_list);
  table.unary<AuthNameRequest, HeaderResponse>("UserDelete", {"auth/user/delete"}, serve_user_delete);
  table.unary<AuthUserChangePasswordRequest, HeaderResponse>("UserChangePassword", {"auth/user/changepw"},
                                                             serve_user_change_password);
  table.unary<AuthUserGrantRoleRequest, HeaderResponse>("UserGrantRole", {"auth/user/grant"},
                                                        serve_user_grant_role);
  table.unary<AuthUserRevokeRoleRequest, HeaderResponse>("UserRevokeRole", {"auth/user/revoke"},
                                                         serve_user_revoke_role);
  table.unary<AuthNameRequest, HeaderResponse>("RoleAdd", {"auth/role/add"}, serve_role_add);
  table.unary<AuthRoleRequest, AuthRoleGetResponse>("RoleGet", {"auth/role/get"}, serve_role_get);
  table.unary<Empty, AuthRolesResponse>("RoleList", {"auth/role/list"}, serve_role_list);
  table.unary<AuthRoleRequest, HeaderResponse>("RoleDelete", {"auth/role/delete"}, serve_role_delete);
  table.unary<AuthRoleGrantPermissionRequest, HeaderResponse>("RoleGrantPermission", {"auth/role/grant"},
                                                              serve_role_grant_permission);
  table.unary<AuthRoleRevokePermissionRequest, HeaderResponse>("RoleRevokePermission", {"auth/role/revoke"},
                                                               serve_role_revoke_permission);
}

}  // namespace

void add_methods(context& node, watch_service& watches) {
  method_table table{node, watches};
  add_data_methods(table, node, watches);
  add_cluster_methods(table, node.options().is_etcd_mode);
  add_auth_methods(table);

  table.skip_availability_check();
  table.begin_service("grpc.health.v1.Health");
  table.unary<pb::HealthCheckRequest, pb::HealthCheckResponse>("Check", {}, serve_health_check);
  table.server_stream<pb::HealthCheckRequest, pb::HealthCheckResponse>("Watch", {}, serve_health_watch);
}

}  // namespace quorate::etcd
