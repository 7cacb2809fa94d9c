// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/confirmation.hpp"

#include "runtime/cli/descriptors.hpp"

#include <unistd.h>

#include <iostream>

namespace quorate::cli {

bool user_confirms(const std::string& keyspace) {
  // A script that has not passed an answer must fail rather than hang.
  constexpr std::chrono::milliseconds piped_answer_within{2'000};
  std::string answer;
  if (::isatty(STDIN_FILENO) != 0)
    std::cerr << "To continue, type the keyspace's name: " << std::flush;
  if (::isatty(STDIN_FILENO) != 0 || wait_readable({STDIN_FILENO}, piped_answer_within))
    std::getline(std::cin, answer);
  return answer == keyspace;
}

}  // namespace quorate::cli
