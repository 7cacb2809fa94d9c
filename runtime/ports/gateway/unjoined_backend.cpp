// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/gateway/unjoined_backend.hpp"

#include "runtime/ports/auth/access_control.hpp"

namespace quorate {

namespace {

failure without_cluster() {
  return {errc::not_founded, "This node does not belong to a cluster yet."};
}

}  // namespace

unjoined_backend::unjoined_backend() : access_(std::make_shared<access_control>()) {}

void unjoined_backend::reconfigure(reconfiguration_request, std::function<void(reconfiguration_reply)> done) {
  // The caller may be waiting too, and quotes this text in its own reason. So it must not quote ours.
  done({errc::not_founded, "this node has no cluster yet: it is itself waiting to bootstrap or join"});
}

void unjoined_backend::administer(keyspace_admin request, std::function<void(const client_reply&)> done) {
  done({request.id, errc::not_founded, payload{without_cluster().message}});
}

status unjoined_backend::set_balancer(balancers::chosen_policy) {
  return without_cluster();
}

status unjoined_backend::set_log(const log_request&) {
  return without_cluster();
}

std::vector<health_check> unjoined_backend::checks(bool alive) const {
  if (alive)
    return {};
  const auto now = health();
  return {{"cluster", now.ok ? std::string{} : now.reason, now.why}};
}

}  // namespace quorate
