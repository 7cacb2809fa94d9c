// SPDX-License-Identifier: BSD-3-Clause
// Faults of data directories: a full cluster, a damaged table, and a directory that is rolled back.
#include "tests/fire/driver.hpp"

#include "runtime/client/kv.hpp"

#include <fcntl.h>
#include <sys/mount.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <thread>

namespace quorate::testing {

namespace {

constexpr auto disk_fault_timeout = std::chrono::seconds{60};
constexpr auto disk_fault_poll = std::chrono::milliseconds{20};
const std::string probe_key = "disk-probe";
constexpr std::uint64_t ballast_bytes_max = 768u << 20;

bool resize(const small_disk& disk, std::uint64_t bytes) {
  const auto size = "size=" + std::to_string(bytes);
  return ::mount(nullptr, disk.where().c_str(), nullptr, MS_REMOUNT | MS_NOSUID | MS_NODEV, size.c_str()) ==
         0;
}

}  // namespace

void fire::expect_eventually(std::size_t n, const std::string& method, const std::string& target,
                             unsigned status, std::string_view part) {
  std::optional<http_reply> reply;
  for (const auto until = clock::now() + disk_fault_timeout; clock::now() < until;
       std::this_thread::sleep_for(disk_fault_poll)) {
    reply = cluster_->client(n).request(method, target, "");
    if (reply && reply->status == status && reply->body.find(part) != std::string::npos)
      return;
  }
  wrong_ += method + " " + target + " at n" + std::to_string(n) + " never gave " + std::to_string(status) +
            " " + std::string{part} + "; last: " + (reply ? reply->body : "no response") + "\n";
}

void fire::fill_cluster(std::size_t through) {
  expect_eventually(through, "PUT", "/kv/" + probe_key, 200);
  // The ballast takes memory, so the disk shrinks first.
  const auto before = std::filesystem::space(shared_disk_->where());
  shared_disk_bytes_ = before.capacity;
  if (!resize(*shared_disk_, before.capacity - before.available + ballast_bytes_max))
    wrong_ += "the shared disk could not be shrunk\n";
  // Three quarters of the reserve stay free, and the reserve is an eighth.
  const auto space = std::filesystem::space(shared_disk_->where());
  const auto ballast =
      ::open((shared_disk_->where() / "ballast").c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  if (::posix_fallocate(ballast, 0, static_cast<off_t>(space.available - space.capacity / 32 * 3)) != 0)
    wrong_ += "the shared disk could not be filled\n";
  ::close(ballast);
  expect_eventually(through, "PUT", "/kv/" + probe_key, 507);
  expect_eventually(through, "DELETE", "/kv/" + probe_key, 200);
  client peer{peer_ports()};
  if (const auto deleted = kv{peer}.del(probe_key); !deleted.ok())
    wrong_ += "a full cluster rejects a delete of the C++ client: " + deleted.why + "\n";
}

void fire::free_cluster(std::size_t through) {
  shared_disk_->free();
  if (!resize(*shared_disk_, shared_disk_bytes_))
    wrong_ += "the shared disk could not be enlarged\n";
  expect_eventually(through, "PUT", "/kv/" + probe_key, 200);
}

void fire::damage_table(const process_fault& a) {
  // A clean stop flushes, so there is a table.
  static_cast<void>(cluster_->stop(a.node, SIGTERM, disk_fault_timeout));
  std::vector<std::filesystem::path> tables;
  for (const auto& entry : std::filesystem::directory_iterator{cluster_->data(a.node) / "state"})
    if (entry.path().extension() == ".sst" || entry.path().extension() == ".blob")
      tables.push_back(entry.path());
  std::ranges::sort(tables);
  damaged_table_.clear();
  if (tables.empty())
    return;
  prng random{a.choice};
  damaged_table_ = tables[random.below(tables.size())];
  // No checksum covers the footer's padding.
  constexpr std::uint64_t footer_bytes = 53;
  const auto at = static_cast<std::streamoff>(random.below(file_size(damaged_table_) - footer_bytes));
  std::fstream file{damaged_table_, std::ios::in | std::ios::out | std::ios::binary};
  const auto byte = file.seekg(at).get();
  file.seekp(at).put(static_cast<char>(byte ^ 1 << random.below(8)));
}

void fire::await_restore(std::size_t n) {
  cluster_->launch(n);
  // A compaction that does not need the damaged block may also delete the file.
  const auto is_gone = [&] {
    return !exists(damaged_table_) || !cluster_->log_lines(n, " the state from ").empty();
  };
  for (const auto until = clock::now() + disk_fault_timeout; !is_gone();
       std::this_thread::sleep_for(disk_fault_poll))
    if (clock::now() > until) {
      wrong_ += "n" + std::to_string(n) + " does not notice the damage in " + damaged_table_.string() + "\n";
      return;
    }
  expect_eventually(n, "PUT", "/kv/" + probe_key, 200);
}

void fire::copy_directory(std::size_t n) {
  expect_eventually(n, "PUT", "/kv/" + probe_key, 200);
  cluster_->kill9(n);
  std::filesystem::remove_all(place_ / "copy");
  std::filesystem::copy(cluster_->data(n), place_ / "copy", std::filesystem::copy_options::recursive);
  cluster_->launch(n);
  // The copy lacks this write, and the others have seen the node make it.
  expect_eventually(n, "PUT", "/kv/" + probe_key, 200);
}

void fire::start_old_copy(std::size_t n) {
  cluster_->kill9(n);
  cluster_->wipe(n);
  std::filesystem::copy(place_ / "copy", cluster_->data(n), std::filesystem::copy_options::recursive);
  cluster_->launch(n);
  expect_eventually(n, "GET", "/healthz", 503, "old copy");
  cluster_->kill9(n);
  cluster_->wipe(n);
  replace_disk(n);
}

}  // namespace quorate::testing
