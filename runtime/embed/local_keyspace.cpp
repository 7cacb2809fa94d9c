// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/embed/local_keyspace.hpp"

#include "runtime/embed/local_cluster.hpp"

namespace quorate {

void local_keyspace::submit(node_id node, client_request request,
                            std::function<void(client_reply)> done) const {
  if (name_.empty()) {
    done({request.id, errc::no_such_keyspace, payload{"the keyspace name is empty"}});
    return;
  }
  request.shards.keyspace = name_;
  cluster_->submit(node, std::move(request), std::move(done));
}

std::future<client_reply> local_keyspace::write(node_id node, std::string key, std::string body,
                                                duration timeout) const {
  return reply_to(node, {token{}, request_kind::write, std::move(key), payload{std::move(body)}, timeout});
}

std::future<client_reply> local_keyspace::read(node_id node, std::string key, std::string query,
                                               duration timeout) const {
  return reply_to(node, {token{}, request_kind::read, std::move(key), payload{std::move(query)}, timeout});
}

std::future<client_reply> local_keyspace::reply_to(node_id node, client_request request) const {
  const auto promise = std::make_shared<std::promise<client_reply>>();
  auto future = promise->get_future();
  submit(node, std::move(request), [promise](client_reply reply) { promise->set_value(std::move(reply)); });
  return future;
}

}  // namespace quorate
