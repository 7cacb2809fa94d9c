// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/supervision/self_restart.hpp"

#include "runtime/base/log/last_line.hpp"

#include <fcntl.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

namespace quorate {

namespace {

constexpr const char* restarts_variable = "QUORATE_SELF_RESTARTS";
constexpr const char* running_program = "/proc/self/exe";

struct invocation {
  std::vector<std::string> arguments;
  int standard_error = -1;
  int parent_death_signal = 0;  ///< belongs to the main thread, which `execve` from another thread ends
};

invocation& first_invocation() {
  static invocation instance;
  return instance;
}

std::vector<char*> null_terminated(std::vector<std::string>& texts) {
  std::vector<char*> pointers;
  pointers.reserve(texts.size() + 1);
  for (auto& text : texts)
    pointers.push_back(text.data());
  pointers.push_back(nullptr);
  return pointers;
}

}  // namespace

void prepare_self_restart() {
  auto& first = first_invocation();
  // A program of the user's may have passed only some of its arguments to run_process.
  std::ifstream command_line{"/proc/self/cmdline"};
  for (std::string argument; std::getline(command_line, argument, '\0');)
    first.arguments.push_back(argument);
  first.standard_error = ::fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
  ::prctl(PR_GET_PDEATHSIG, &first.parent_death_signal);
}

unsigned self_restarts() {
  const auto* count = std::getenv(restarts_variable);
  return count == nullptr ? 0 : static_cast<unsigned>(std::strtoul(count, nullptr, 10));
}

void restart_process() {
  auto& first = first_invocation();
  if (first.arguments.empty())
    return;
  const auto assignment = std::string{restarts_variable} + "=";
  std::vector<std::string> environment{assignment + std::to_string(self_restarts() + 1)};
  for (auto** entry = environ; *entry != nullptr; ++entry)
    if (!std::string_view{*entry}.starts_with(assignment))
      environment.emplace_back(*entry);
  // The file's own path keeps the process name, but an upgrade may have put another program there.
  std::error_code error;
  auto program = std::filesystem::read_symlink(running_program, error);
  if (!std::filesystem::equivalent(program, running_program, error))
    program = running_program;
  ::prctl(PR_SET_PDEATHSIG, first.parent_death_signal);
  ::dup2(first.standard_error, STDERR_FILENO);
  // In case a library has opened a descriptor without this flag.
  ::close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC);
  replace_process(program.c_str(), null_terminated(first.arguments).data(),
                  null_terminated(environment).data());
}

}  // namespace quorate
