// SPDX-License-Identifier: BSD-3-Clause
// Measures the CPU time of an event beside many quiet readers and beside none, and prints both as JSON for quiet_streams.py.
//
// Usage: streams_load [--smoke] PROTOCOL
//
// The node is a copy of this program. The time is that of the node and of this process, which holds the C++ client.
#include "quorate/quorate.hpp"
#include "runtime/process.hpp"
#include "runtime/process_start.hpp"
#include "tests/bench/parts/figures.hpp"
#include "tests/bench/parts/subject.hpp"

#include <arpa/inet.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <deque>
#include <iostream>
#include <thread>

/// Publishes itself `count` times.
struct Post {
  std::string room;
  std::int64_t count = 1;
  QUORATE_FIELDS(Post, room, count)
};
QUORATE_MESSAGES(Post)

namespace {

using namespace std::chrono_literals;

struct rooms {
  static std::string key(const Post& post) { return post.room; }

  void on(const Post& post, quorate::state& state) const {
    for (std::int64_t i = 0; i < post.count; ++i)
      state.publish(post);
  }
};

/// An HTTP connection that stays open.
class open_connection {
public:
  explicit open_connection(std::uint16_t port) : socket_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    const sockaddr_in address{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
    const timeval timeout{30, 0};
    if (setsockopt(socket_, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) != 0 ||
        connect(socket_, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
      throw std::runtime_error{"cannot connect to the node; check ulimit -n"};
  }
  ~open_connection() { close(socket_); }
  open_connection(const open_connection&) = delete;
  open_connection& operator=(const open_connection&) = delete;

  void request(const std::string& line, const std::string& body = {}) const {
    const auto text = line +
                      " HTTP/1.1\r\nHost: localhost\r\nContent-Length: " + std::to_string(body.size()) +
                      "\r\n\r\n" + body;
    if (send(socket_, text.data(), text.size(), MSG_NOSIGNAL) != std::ssize(text))
      throw std::runtime_error{"cannot send " + line};
  }
  /// Reads until `wanted` has come.
  void expect(const std::string& wanted) const {
    std::array<char, 4'096> buffer{};
    for (std::string text; text.find(wanted) == std::string::npos;) {
      const auto count = recv(socket_, buffer.data(), buffer.size(), 0);
      if (count <= 0)
        throw std::runtime_error{"expected " + wanted + ", but got " + text};
      text.append(buffer.data(), static_cast<std::size_t>(count));
    }
  }

private:
  int socket_;
};

class rig {
public:
  rig(bool smoke, const std::string& protocol)
      : smoke_(smoke), node_({.nodes = 1,
                              .more_spec = "limits { connections = 32768, streams = 32768 }",
                              .protocol = protocol,
                              .program = std::filesystem::read_symlink("/proc/self/exe")}) {
    if (!node_.start())
      throw std::runtime_error{node_.report()};
  }

  /// `add` opens a reader of the key. Returns microseconds per event beside the readers, and beside none.
  std::string compare(bool puts, const std::function<void(const std::string& key)>& add) {
    std::this_thread::sleep_for(smoke_ ? 0s : 3s);  // until earlier readers are gone
    const auto alone = cpu_us(puts);
    for (auto i = 0; i < (smoke_ ? 20 : 10'000); ++i)
      add("quiet" + std::to_string(i));
    std::this_thread::sleep_for(smoke_ ? 200ms : 3s);
    return "[" + std::to_string(cpu_us(puts)) + "," + std::to_string(alone) + "]";
  }

  /// The same for HTTP requests, in which "KEY" stands for the key.
  std::string compare_http(bool puts, const std::string& line, const std::string& body = {}) {
    const auto with_key = [](std::string text, const std::string& key) {
      const auto at = text.find("KEY");
      return at == std::string::npos ? text : text.replace(at, 3, key);
    };
    std::deque<open_connection> readers;
    auto result = compare(puts, [&](const std::string& key) {
      readers.emplace_back(node_.http_port(1)).request(with_key(line, key), with_key(body, key));
      if (body.empty())
        readers.back().expect(" 200 ");
      else
        std::this_thread::sleep_for(500us);  // a wait has no response yet
    });
    // A reader that has ended would cost nothing either.
    write(open_connection{node_.http_port(1)}, puts, "quiet7");
    readers[7].expect("quiet7\",");
    return result;
  }

  std::string compare_followers(caf::actor_system& system) {
    quorate::remote_cluster remote{
        system, {.nodes = "127.0.0.1:" + std::to_string(node_.peer_port(1)), .cluster = "processes"}};
    const caf::scoped_actor receiver{system};
    auto result = compare(false, [&](const std::string& key) {
      if (const auto begun = remote.follow<rooms, Post>("rooms", key, caf::actor{receiver}); !begun)
        throw std::runtime_error{quorate::error_message(begun.error())};
    });
    write(open_connection{node_.http_port(1)}, false, "quiet7");
    receiver->receive([](const Post&, const quorate::event_info&) {},
                      caf::after(30s) >> [] { throw std::runtime_error{"a follower has missed its event"}; });
    return result;
  }

private:
  static void write(const open_connection& to, bool puts, const std::string& key) {
    if (puts)
      to.request("PUT /kv/" + key, "value");
    else
      to.request("POST /actors/rooms/Post", R"({"count":1,"room":")" + key + "\"}");
    to.expect("HTTP/1.1 2");
  }

  double cpu_us(bool puts) {
    const auto seconds = [&] {
      return quorate::bench::usage_of(node_.id(1)).cpu_seconds +
             quorate::bench::usage_of(getpid()).cpu_seconds;
    };
    const open_connection writer{node_.http_port(1)};
    const auto before = seconds();
    auto events = 0;
    for (const auto end = quorate::bench::steady::now() + (smoke_ ? 100ms : 10s);
         quorate::bench::steady::now() < end; ++events)
      write(writer, puts, "busy");
    return 1e6 * (seconds() - before) / std::max(events, 1);
  }

  bool smoke_;
  quorate::testing::process_cluster node_;
};

}  // namespace

int main(int argc, char** argv) try {
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  if (std::ranges::any_of(arguments, [](const auto& word) { return word.starts_with("--config-file"); })) {
    quorate::begin_process();
    return quorate::run_process(argc, argv, {.actors = {quorate::replicate<rooms, Post>("rooms")}});
  }
  const auto smoke = !arguments.empty() && arguments.front() == "--smoke";
  if (arguments.size() != (smoke ? 2U : 1U))
    throw std::invalid_argument{"usage: streams_load [--smoke] PROTOCOL"};
  if (rlimit files{}; getrlimit(RLIMIT_NOFILE, &files) == 0) {
    files.rlim_cur = files.rlim_max;
    setrlimit(RLIMIT_NOFILE, &files);
  }
  caf::actor_system_config config;
  config.set("caf.scheduler.policy", "sharing");
  config.set("caf.scheduler.max-threads", 1);
  caf::actor_system system{config};
  rig node{smoke, arguments.back()};
  // The waits come last, because the node keeps them until their timeout, even if their clients have closed.
  std::cout << R"({"http_streams":)" << node.compare_http(false, "GET /actors/rooms/events?key=KEY")
            << R"(,"http_watches":)" << node.compare_http(true, "GET /watch?key=KEY") << R"(,"followers":)"
            << node.compare_followers(system) << R"(,"http_waits":)"
            << node.compare_http(false, "POST /actors/rooms/Post?wait_for=Post&timeout_ms=60000",
                                 R"({"count":0,"room":"KEY"})")
            << "}\n";
  return 0;
} catch (const std::exception& e) {
  std::cerr << "streams_load: " << e.what() << "\n";
  return 1;
}
