// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/files/process_limits.hpp"

#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <sstream>
#include <thread>
#include <vector>

namespace quorate {

namespace {

/// The positive numbers at the start of a file. "max" and -1 both mean no limit.
std::vector<std::uint64_t> limits_in(const std::filesystem::path& file) {
  std::ifstream in{file};
  std::vector<std::uint64_t> numbers;
  for (std::int64_t number = 0; in >> number && number > 0;)
    numbers.push_back(static_cast<std::uint64_t>(number));
  return numbers;
}

void lower_to_cgroup(process_limits& limits, const std::filesystem::path& group) {
  for (const auto* name : {"memory.max", "memory.high", "memory.limit_in_bytes"})
    for (const auto bytes : limits_in(group / name))
      limits.memory_bytes = std::min(limits.memory_bytes, bytes);
  std::vector<std::uint64_t> quota_and_period;
  for (const auto* name : {"cpu.max", "cpu.cfs_quota_us", "cpu.cfs_period_us"})
    std::ranges::copy(limits_in(group / name), std::back_inserter(quota_and_period));
  if (quota_and_period.size() == 2)
    limits.cpus = static_cast<unsigned>(
        std::min<std::uint64_t>(limits.cpus, (quota_and_period[0] - 1) / quota_and_period[1] + 1));
}

/// Undoes mountinfo's octal escapes, such as that of the backslash in a systemd unit's name.
std::string unescaped_mount_path(std::string path) {
  for (auto at = path.find('\\'); at != std::string::npos && at + 4 <= path.size();
       at = path.find('\\', at + 1))
    path.replace(at, 4, 1, static_cast<char>(std::strtol(path.substr(at + 1, 3).c_str(), nullptr, 8)));
  return path;
}

/// `controllers` is empty for version 2.
void lower_to_hierarchy(process_limits& limits, const std::filesystem::path& root,
                        const std::string& controllers, const std::filesystem::path& group) {
  std::ifstream mounts{root / "proc/self/mountinfo"};
  for (std::string line; std::getline(mounts, line);) {
    const auto type = line.find(controllers.empty() ? " - cgroup2 " : " - cgroup ");
    if (type == std::string::npos ||
        (!controllers.empty() && (line + ",").find("," + controllers + ",", type) == std::string::npos))
      continue;
    std::string skipped;
    std::string mounted_group;
    std::string mount_point;
    std::istringstream{line} >> skipped >> skipped >> skipped >> mounted_group >> mount_point;
    // A container sees only its own part of the hierarchy.
    const auto below = group.lexically_relative(unescaped_mount_path(mounted_group));
    if (below.empty() || *below.begin() == "..")
      continue;
    auto folder = root / std::filesystem::path{unescaped_mount_path(mount_point)}.relative_path();
    lower_to_cgroup(limits, folder);
    for (const auto& part : below)
      lower_to_cgroup(limits, folder /= part);
  }
}

process_limits limits_outside_cgroups() {
  process_limits limits{static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES) * ::sysconf(_SC_PAGESIZE)),
                        std::max(std::thread::hardware_concurrency(), 1U)};
  if (cpu_set_t allowed; ::sched_getaffinity(0, sizeof allowed, &allowed) == 0)
    limits.cpus = static_cast<unsigned>(CPU_COUNT(&allowed));
  for (const auto resource : {RLIMIT_AS, RLIMIT_DATA})
    if (rlimit limit{}; ::getrlimit(resource, &limit) == 0)
      limits.memory_bytes = std::min<std::uint64_t>(limits.memory_bytes, limit.rlim_cur);
  return limits;
}

}  // namespace

process_limits within_cgroups(process_limits machine, const std::filesystem::path& root) {
  std::ifstream groups{root / "proc/self/cgroup"};
  std::string id;
  std::string controllers;
  std::string group;
  while (std::getline(groups, id, ':') && std::getline(groups, controllers, ':') &&
         std::getline(groups, group))
    lower_to_hierarchy(machine, root, controllers, group);
  return machine;
}

process_limits own_limits() {
  static const auto limits = within_cgroups(limits_outside_cgroups(), "/");
  return limits;
}

}  // namespace quorate
