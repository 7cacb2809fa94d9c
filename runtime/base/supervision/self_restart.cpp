// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/supervision/self_restart.hpp"

#include "runtime/base/log/last_line.hpp"

#include <fcntl.h>
#include <spawn.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <vector>

namespace quorate {

namespace {

constexpr const char* restarts_variable = "QUORATE_SELF_RESTARTS";
constexpr const char* crashes_variable = "QUORATE_CRASH_RESTARTS";
constexpr const char* quick_crashes_variable = "QUORATE_QUICK_CRASH_RESTARTS";
constexpr const char* running_program = "/proc/self/exe";

/// Texts in the form that `execve` takes.
class text_list {
public:
  void assign(std::vector<std::string> texts) {
    texts_ = std::move(texts);
    pointers_.clear();
    for (auto& text : texts_)
      pointers_.push_back(text.data());
    pointers_.push_back(nullptr);
  }
  [[nodiscard]] bool empty() const { return texts_.empty(); }
  [[nodiscard]] char* const* get() const { return pointers_.data(); }

private:
  std::vector<std::string> texts_;
  std::vector<char*> pointers_;
};

struct invocation {
  text_list arguments;
  std::vector<std::string> environment;
  std::string path;
  int standard_error = -1;
  int parent_death_signal = 0;  ///< belongs to the main thread, which `execve` from another thread ends
  sigset_t blocked{};
  std::chrono::steady_clock::time_point began;
  unsigned quick_crashes = 0;
  text_list after_crash;
  text_list after_quick_crash;
};

invocation& first_invocation() {
  static auto* const instance = new invocation;  // a handler's `exit` destroys the statics
  return *instance;
}

unsigned count_in(const char* variable) {
  const auto* count = std::getenv(variable);
  return count == nullptr ? 0 : static_cast<unsigned>(std::strtoul(count, nullptr, 10));
}

std::string assignment(const char* variable, unsigned count) {
  return std::string{variable} + "=" + std::to_string(count);
}

std::vector<std::string> environment_with(const std::vector<std::string>& assignments) {
  auto all = assignments;
  for (const auto& entry : first_invocation().environment)
    if (std::ranges::none_of(assignments, [&](std::string_view one) {
          return entry.starts_with(one.substr(0, one.find('=') + 1));
        }))
      all.push_back(entry);
  return all;
}

/// The file's own path keeps the process name, but an upgrade may have put another program there.
const char* path_of_program() noexcept {
  const auto* path = first_invocation().path.c_str();
  struct ::stat named {};
  struct ::stat running {};
  const auto is_same = ::stat(path, &named) == 0 && ::stat(running_program, &running) == 0 &&
                       named.st_dev == running.st_dev && named.st_ino == running.st_ino;
  return is_same ? path : running_program;
}

void prepare_exec() noexcept {
  const auto& first = first_invocation();
  ::prctl(PR_SET_PDEATHSIG, first.parent_death_signal);
  ::dup2(first.standard_error, STDERR_FILENO);
  // In case a library has opened a descriptor without this flag.
  ::close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC);
}

/// Returns once no other process has this one's ports and locks any more. The dump goes on in an orphan.
void leave_core_file(int signal) noexcept {
  if (rlimit limit{};
      ::prctl(PR_GET_DUMPABLE) == 0 || ::getrlimit(RLIMIT_CORE, &limit) != 0 || limit.rlim_cur == 0)
    return;
  if (const auto child = ::_Fork(); child != 0) {
    if (child > 0)
      ::waitpid(child, nullptr, 0);
    return;
  }
  ::close_range(0, ~0U, 0);
  if (::_Fork() == 0)
    end_by_signal(signal);
  ::_exit(0);
}

}  // namespace

void prepare_self_restart() {
  auto& first = first_invocation();
  // A program of the user's may have passed only some of its arguments to run_process.
  std::ifstream command_line{"/proc/self/cmdline"};
  std::vector<std::string> arguments;
  for (std::string argument; std::getline(command_line, argument, '\0');)
    arguments.push_back(argument);
  first.arguments.assign(std::move(arguments));
  for (auto** entry = environ; *entry != nullptr; ++entry)
    first.environment.emplace_back(*entry);
  std::error_code ignored;
  first.path = std::filesystem::read_symlink(running_program, ignored);
  first.standard_error = ::fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
  ::prctl(PR_GET_PDEATHSIG, &first.parent_death_signal);
  ::pthread_sigmask(SIG_BLOCK, nullptr, &first.blocked);
  first.began = std::chrono::steady_clock::now();
  first.quick_crashes = count_in(quick_crashes_variable);
  const auto after_crash = [](unsigned quick_crashes) {
    return environment_with({assignment(crashes_variable, crash_restarts() + 1),
                             assignment(quick_crashes_variable, quick_crashes),
                             assignment(restarts_variable, 0)});
  };
  first.after_crash.assign(after_crash(1));
  first.after_quick_crash.assign(after_crash(first.quick_crashes + 1));
}

unsigned self_restarts() {
  return count_in(restarts_variable);
}

unsigned crash_restarts() {
  return count_in(crashes_variable);
}

void restart_process() {
  const auto& first = first_invocation();
  if (first.arguments.empty())
    return;
  text_list environment;
  environment.assign(environment_with({assignment(restarts_variable, self_restarts() + 1)}));
  prepare_exec();
  replace_process(path_of_program(), first.arguments.get(), environment.get());
}

void restart_after_crash(int signal) noexcept {
  const auto& first = first_invocation();
  const auto is_quick = std::chrono::steady_clock::now() - first.began < crash_restart_window;
  if (first.arguments.empty() || (is_quick && first.quick_crashes >= quick_crash_restarts_max))
    return;
  if (signal != 0)
    leave_core_file(signal);
  prepare_exec();
  // A timer and the signals that a handler blocks would outlast `execve`.
  ::alarm(0);
  ::pthread_sigmask(SIG_SETMASK, &first.blocked, nullptr);
  ::execve(path_of_program(), first.arguments.get(),
           (is_quick ? first.after_quick_crash : first.after_crash).get());
}

std::expected<pid_t, int> spawn_own_program(const std::string& variable, int descriptor, int number) {
  text_list environment;
  environment.assign(environment_with({variable}));
  posix_spawn_file_actions_t files;
  ::posix_spawn_file_actions_init(&files);
  ::posix_spawn_file_actions_adddup2(&files, descriptor, number);
  for (const auto standard : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO})
    ::posix_spawn_file_actions_addopen(&files, standard, "/dev/null", O_RDWR, 0);
  ::posix_spawn_file_actions_addclosefrom_np(&files, number + 1);
  pid_t child = 0;
  const auto error = ::posix_spawn(&child, path_of_program(), &files, nullptr,
                                   first_invocation().arguments.get(), environment.get());
  ::posix_spawn_file_actions_destroy(&files);
  return error == 0 ? std::expected<pid_t, int>{child} : std::unexpected{error};
}

}  // namespace quorate
