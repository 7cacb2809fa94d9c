// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/host_process.hpp"

#include "runtime/transport/logger_release.hpp"

#include <arpa/inet.h>
#include <dirent.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <charconv>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <future>
#include <iostream>
#include <mutex>
#include <thread>
#include <utility>

namespace quorate {

struct host_process_guard::entry {
  struct port {
    std::uint16_t number = 0;
    std::string address;  ///< in network byte order; empty if the host is a name or a wildcard
  };

  std::vector<port> ports;
  std::vector<std::filesystem::path> locked_directories;

  std::mutex mutex;  ///< guards `stop`, also while it runs
  std::function<void()> stop;
};

namespace {

using hosted_node = host_process_guard::entry;

// The exit goes on after this time. It may have been called by a handler, which the node waits for.
constexpr std::chrono::seconds exit_wait_max{20};

struct hosted_nodes {
  std::mutex mutex;  ///< held during a fork
  std::vector<std::shared_ptr<hosted_node>> entries;
};

hosted_nodes& hosted() {
  static auto* const nodes = new hosted_nodes;  // outlives every global that may hold a node
  return *nodes;
}

std::atomic<bool> forked_from_host = false;

hosted_node::port hosted_port(const std::string& host, std::uint16_t number) {
  std::array<char, sizeof(in6_addr)> bytes{};
  std::string address;
  if (::inet_pton(AF_INET, host.c_str(), bytes.data()) == 1)
    address.assign(bytes.data(), sizeof(in_addr));
  else if (::inet_pton(AF_INET6, host.c_str(), bytes.data()) == 1)
    address.assign(bytes.data(), sizeof(in6_addr));
  if (address.find_first_not_of('\0') == std::string::npos)
    address.clear();
  return {number, address};
}

// The next four functions run in the child of a fork, so they neither allocate nor lock.

bool is_socket_of(const hosted_node& node, int descriptor) {
  sockaddr_storage local{};
  socklen_t size = sizeof(local);
  int type = 0;
  socklen_t type_size = sizeof(type);
  if (::getsockname(descriptor, reinterpret_cast<sockaddr*>(&local), &size) != 0 ||
      (local.ss_family != AF_INET && local.ss_family != AF_INET6) ||
      ::getsockopt(descriptor, SOL_SOCKET, SO_TYPE, &type, &type_size) != 0 || type != SOCK_STREAM)
    return false;
  sockaddr_in v4{};
  sockaddr_in6 v6{};
  std::memcpy(&v4, &local, sizeof(v4));
  std::memcpy(&v6, &local, sizeof(v6));
  const auto is_v4 = local.ss_family == AF_INET;
  const auto number = ntohs(is_v4 ? v4.sin_port : v6.sin6_port);
  const auto address = is_v4
                           ? std::string_view{reinterpret_cast<const char*>(&v4.sin_addr), sizeof(in_addr)}
                           : std::string_view{reinterpret_cast<const char*>(&v6.sin6_addr), sizeof(in6_addr)};
  return std::ranges::any_of(node.ports, [&](const hosted_node::port& port) {
    return port.number != 0 && port.number == number && (port.address.empty() || port.address == address);
  });
}

bool is_directory_of(const hosted_node& node, const struct ::stat& file) {
  return std::ranges::any_of(node.locked_directories, [&](const std::filesystem::path& path) {
    struct ::stat locked {};
    return ::stat(path.c_str(), &locked) == 0 && locked.st_dev == file.st_dev && locked.st_ino == file.st_ino;
  });
}

void close_if_hosted(std::string_view number) {
  int descriptor = -1;
  std::from_chars(number.data(), number.data() + number.size(), descriptor);
  struct ::stat file {};
  if (::fstat(descriptor, &file) == 0 && std::ranges::any_of(hosted().entries, [&](const auto& node) {
        return S_ISDIR(file.st_mode) ? is_directory_of(*node, file)
                                     : S_ISSOCK(file.st_mode) && is_socket_of(*node, descriptor);
      }))
    ::close(descriptor);
}

void leave_hosted_nodes() {
  const auto error = errno;
  forked_from_host = true;
  const auto listing =
      hosted().entries.empty() ? -1 : ::open("/proc/self/fd", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (listing >= 0) {
    alignas(dirent64) std::array<char, 4'096> buffer{};
    for (ssize_t size = 0; (size = ::getdents64(listing, buffer.data(), buffer.size())) > 0;)
      for (const char* at = buffer.data(); at < buffer.data() + size;) {
        const auto* file = reinterpret_cast<const dirent64*>(at);
        close_if_hosted(file->d_name);
        at += file->d_reclen;
      }
    ::close(listing);
  }
  // A later child of this process must keep its descriptors. Freeing the entries is not safe here.
  new (&hosted().entries) decltype(hosted_nodes::entries);
  hosted().mutex.unlock();
  errno = error;
}

void stop_hosted_nodes() {
  if (forked_from_host)
    return;
  std::unique_lock lock{hosted().mutex};
  auto entries = std::exchange(hosted().entries, {});
  lock.unlock();
  if (entries.empty())
    return;
  std::packaged_task<void()> stop_all{[entries = std::move(entries)] {
    for (auto node = entries.rbegin(); node != entries.rend(); ++node) {
      const std::lock_guard stopping{(*node)->mutex};
      if (const auto stop = std::exchange((*node)->stop, nullptr))
        stop();
    }
  }};
  const auto stopped = stop_all.get_future();
  std::thread stopper{std::move(stop_all)};
  if (stopped.wait_for(exit_wait_max) == std::future_status::ready)
    stopper.join();
  else
    stopper.detach();
}

void on_host_exit(int status, void* /*unused*/) {
  stop_hosted_nodes();
  if (!forked_from_host)
    return;
  std::cout.flush();
  std::clog.flush();
  std::fflush(nullptr);
  ::_exit(status);
}

/// On the main thread, the stop also precedes the statics that were created after `on_host_exit` was registered.
[[maybe_unused]] const bool main_thread_is_watched = release_logger_at_exit<stop_hosted_nodes>();

}  // namespace

host_process_guard::host_process_guard(const node_spec& node, const std::filesystem::path& data_dir)
    : entry_(std::make_shared<entry>()) {
  if (forked_from_host)
    throw std::runtime_error{"a node cannot start in the child of a process that has run a node; "
                             "fork before the first node starts, or call exec"};
  [[maybe_unused]] static const auto registered =
      ::pthread_atfork([] { hosted().mutex.lock(); }, [] { hosted().mutex.unlock(); }, leave_hosted_nodes);
  entry_->ports = {hosted_port(node.listen_host, node.listen_port),
                   hosted_port(node.http_host, node.http_port), hosted_port(node.etcd_host, node.etcd_port)};
  entry_->locked_directories = {data_dir, data_dir / "journal", data_dir / "state"};
  const std::lock_guard lock{hosted().mutex};
  hosted().entries.push_back(entry_);
}

host_process_guard::~host_process_guard() {
  cancel_stop();
  const std::lock_guard lock{hosted().mutex};
  std::erase(hosted().entries, entry_);
}

void host_process_guard::stop_at_exit(std::function<void()> stop) {
  {
    const std::lock_guard lock{entry_->mutex};
    entry_->stop = std::move(stop);
  }
  // Exit handlers run in reverse order, so this one precedes the statics that the start has created.
  ::on_exit(on_host_exit, nullptr);
}

void host_process_guard::cancel_stop() {
  const std::lock_guard lock{entry_->mutex};
  entry_->stop = nullptr;
}

bool host_process_guard::is_forked_child() {
  return forked_from_host;
}

}  // namespace quorate
