// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/password_input.hpp"

#include "runtime/cli/descriptors.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/encoding/user_text.hpp"

#include <fcntl.h>
#include <termios.h>
#include <unistd.h>

#include <cstdio>

namespace quorate::cli {

namespace {

/// Above the node's limit, so that a longer password is rejected and not shortened.
constexpr std::size_t password_line_bytes_max = 2048;

std::string read_password_line(int descriptor) {
  std::string line;
  for (char c = 0; line.size() < password_line_bytes_max && ::read(descriptor, &c, 1) == 1 && c != '\n';)
    line += c;
  if (line.ends_with('\r'))
    line.pop_back();
  const auto text = encoding::user_text(line);
  // The limit may have cut a character; the node then names the limit.
  if (!text && line.size() < password_line_bytes_max)
    throw std::invalid_argument{"the password " + text.error()};
  return std::string{text.value_or(line)};
}

std::string prompt_without_echo(const char* prompt) {
  // Ctrl-C must not leave the terminal without echo.
  const caught_signals signals;
  termios normal{};
  ::tcgetattr(STDIN_FILENO, &normal);
  auto silent = normal;
  silent.c_lflag &= ~static_cast<tcflag_t>(ECHO);
  ::tcsetattr(STDIN_FILENO, TCSANOW, &silent);
  std::fputs(prompt, stderr);
  wait_readable({STDIN_FILENO, signals.descriptor()}, std::chrono::milliseconds::max());
  const auto interrupted = signals.take() != 0;
  auto line = interrupted ? "" : read_password_line(STDIN_FILENO);
  ::tcsetattr(STDIN_FILENO, TCSANOW, &normal);
  std::fputs("\n", stderr);
  if (interrupted)
    throw cancelled{};
  return line;
}

}  // namespace

std::string read_new_password(const std::string& file) {
  std::string password;
  if (!file.empty() && file != "-") {
    const owned_descriptor in{::open(file.c_str(), O_RDONLY | O_CLOEXEC)};
    if (in.get() < 0)
      throw_system_error(file + " cannot be read");
    password = read_password_line(in.get());
  } else if (::isatty(STDIN_FILENO) == 0) {
    password = read_password_line(STDIN_FILENO);
  } else {
    password = prompt_without_echo("New password: ");
    if (prompt_without_echo("Repeat it: ") != password)
      throw std::invalid_argument{"the passwords differ; nothing was changed"};
  }
  if (password.empty() || !is_valid_utf8(password) || password.contains('\0'))
    throw std::invalid_argument{"the password must be one line of UTF-8 text, and not empty"};
  return password;
}

}  // namespace quorate::cli
