// SPDX-License-Identifier: BSD-3-Clause
// A program without a node, whose TLS clients are held by globals and are still used after `main`.
// Usage: global_client NODES [--own-openssl], in a directory with admin's certificate. host_program runs it.
#include "quorate/client.hpp"
#include "quorate/pool.hpp"
#include "quorate/remote_cluster.hpp"
#include "tests/host_program/counter.hpp"

#include <caf/actor_system_config.hpp>
#include <caf/init_global_meta_objects.hpp>

#include <openssl/ssl.h>

namespace {

// NOLINTBEGIN(cppcoreguidelines-avoid-non-const-global-variables): they are the subject of the test
caf::actor_system_config config;
std::unique_ptr<caf::actor_system> actors;
quorate::remote_options options;
std::unique_ptr<quorate::remote_cluster> client;
std::unique_ptr<quorate::client> plain_client;
// NOLINTEND(cppcoreguidelines-avoid-non-const-global-variables)

void connect() {
  client = std::make_unique<quorate::remote_cluster>(*actors, options);
  plain_client = std::make_unique<quorate::client>(
      quorate::client_options::to(options.cluster, options.nodes, options.identity));
}

/// Prints the counter's total, and any error.
void call() {
  host::add(*client);
  const auto pool = client->pool<host::adder>("adder");
  if (const auto sum = client->call(pool, host::Add{1}); !sum)
    std::cout << quorate::error_message(sum.error()) << ' ';
  if (const auto written = quorate::kv{*plain_client}.put("greeting", "hello"); !written.ok())
    std::cout << written.why << ' ';
}

/// Uses OpenSSL before the first client, in the way that docs/guides/client.md prescribes.
void use_openssl() {
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
  SSL_CTX_free(SSL_CTX_new(TLS_client_method()));
}

const struct last_call {
  ~last_call() {  // NOLINT(bugprone-exception-escape): that fails the test
    if (!client)
      return;
    call();
    // Needs new TLS connections, as a reconnect does.
    connect();
    call();
  }
} at_exit;

}  // namespace

int main(int argc, char** argv) try {
  if (argc == 3 && std::string_view{argv[2]} == "--own-openssl")
    use_openssl();
  else if (argc != 2)
    return 2;
  caf::init_global_meta_objects<caf::id_block::host>();
  config.set("caf.scheduler.policy", "sharing");
  actors = std::make_unique<caf::actor_system>(config);
  options = {.nodes = argv[1],
             .cluster = "host",
             .identity = "./admin",
             .handles = {.timeout = std::chrono::seconds{60}}};
  connect();
  call();
  return 0;
} catch (const std::exception& error) {
  std::cout << error.what();
  return 1;
}
