// SPDX-License-Identifier: BSD-3-Clause
// A program written against the second release (4716c50) that starts its node step by step. Do not
// update it to current paths or names.
#include "runtime/messages/shell/register_messages.hpp"
#include "runtime/process.hpp"
#include "runtime/running_node.hpp"
#include "tests/harness/core/temporary_directory.hpp"
#include "tests/harness/process/process_cluster.hpp"

#include <iostream>
#include <thread>

namespace {

quorate::client_request protocol_change() {
  auto wish = std::make_shared<quorate::cluster_wish>();
  wish->what = quorate::cluster_wish::kind::protocol;
  wish->protocol = "paxos";
  quorate::client_request request;
  request.timeout = std::chrono::seconds{30};
  ENSURE(!request.change && request.change == nullptr, "a new request has a change");
  request.change = wish;
  const std::shared_ptr<const quorate::cluster_wish> copy = request.change;
  ENSURE(copy == wish && request.change.get() == wish.get() && *request.change == *wish &&
             request.change->protocol == "paxos",
         "the change cannot be read back");
  return request;
}

quorate::cluster_spec one_node() {
  const auto ports = quorate::testing::free_ports(2);
  const auto node = R"({ name = "n1", host = "127.0.0.1", port = )" + std::to_string(ports[0]) +
                    R"(, http = "127.0.0.1:)" + std::to_string(ports[1]) + "\" }";
  const auto text = "cluster {\nname = \"own\"\nmachine = \"services\"\nnodes = [" + node + "]\n}\n";
  return std::get<quorate::cluster_spec>(quorate::parse_spec(text, quorate::registered_names()));
}

bool eventually(const std::function<bool()>& reached) {
  for (int i = 0; i < 6'000 && !reached(); ++i)
    std::this_thread::sleep_for(std::chrono::milliseconds{10});
  return reached();
}

void require(const quorate::status& failed) {
  ENSURE(!failed, failed->message);
}

}  // namespace

int main() try {
  quorate::register_messages();
  quorate::transport::register_messages();
  const quorate::testing::temporary_directory place;
  const auto spec = one_node();

  quorate::running_node r{.spec = spec, .self = *spec.find("n1")};
  require(r.count_files());
  require(r.lock_disk(place.path() / "n1"));
  require(r.take_ports());
  require(r.open_disk());
  require(r.settle());
  ENSURE(r.disk->path().filename() == "n1" && r.files.connections > 0,
         "the node has no directory or no files");
  require(r.start());

  const quorate::edge_backend backend = r.backend();
  ENSURE(eventually([&] { return backend.health().ok; }), "the node does not become healthy");
  r.submit({protocol_change()});
  ENSURE(eventually([&] {
           const auto epoch = r.node->figures().replica.epoch;
           return epoch && epoch->protocol() == "paxos";
         }),
         "the protocol has not changed");
  ENSURE(r.http->port() == r.self.http_port && r.snapshot(), "the node has no port or no snapshot");

  r.stopping = true;
  ENSURE(r.stopping && !r.again, "the flags are wrong");
  r.stop();
} catch (const std::exception& error) {
  std::cerr << error.what() << "\n";
  return 1;
}
