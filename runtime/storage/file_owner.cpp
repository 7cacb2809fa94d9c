// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/storage/file_owner.hpp"

#include "runtime/storage/data_directory.hpp"

#include <linux/capability.h>
#include <sys/fsuid.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>

namespace quorate {

namespace {

/// Returns false if the thread lacks the privileges.
bool set_filesystem_ids(uid_t user, gid_t group) {
  constexpr auto needed = 1U << CAP_SETUID | 1U << CAP_SETGID | 1U << CAP_DAC_OVERRIDE;
  __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
  std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> capabilities{};
  if (::syscall(SYS_capget, &header, capabilities.data()) != 0 ||
      (capabilities[0].effective & needed) != needed)
    return false;
  // The kernel resets these two settings, and drops the file capabilities, when the IDs change.
  const auto dumpable = ::prctl(PR_GET_DUMPABLE);
  int parent_death_signal = 0;
  ::prctl(PR_GET_PDEATHSIG, &parent_death_signal);
  ::setfsgid(group);
  ::setfsuid(user);
  ::prctl(PR_SET_DUMPABLE, dumpable);
  ::prctl(PR_SET_PDEATHSIG, parent_death_signal);
  // setfsuid reports no errors, but a second call returns the ID that is in effect.
  return ::syscall(SYS_capset, &header, capabilities.data()) == 0 &&
         static_cast<uid_t>(::setfsuid(user)) == user;
}

}  // namespace

status create_files_as_owner_of(const std::filesystem::path& data_directory) {
  // The identity file comes first: a mounted volume may belong to another user than the data in it.
  struct ::stat owner {};
  const auto has_identity =
      ::stat((data_directory::locate(data_directory) / "identity").c_str(), &owner) == 0;
  if (!has_identity && ::stat(data_directory.c_str(), &owner) != 0)
    return std::nullopt;
  if (owner.st_uid == ::geteuid() || set_filesystem_ids(owner.st_uid, owner.st_gid) || !has_identity)
    return std::nullopt;
  return failure{errc::bad_config,
                 "data directory " + data_directory.string() + " belongs to user " +
                     std::to_string(owner.st_uid) +
                     ", who could not read new files; run this command as that user or as root"};
}

}  // namespace quorate
