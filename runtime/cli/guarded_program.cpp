// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/guarded_program.hpp"

#include "runtime/cli/etcd_lock.hpp"
#include "runtime/cli/held_lock.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>

namespace quorate::cli {

namespace {

using std::chrono::milliseconds;

/// What the program leaves running gets this long to finish, and as long again after SIGTERM.
constexpr milliseconds leftover_grace{1'000};

/// A datagram between the guard and its parent.
struct guard_message {
  enum class kind : std::int64_t { start, extend, stop, signal, started, exited, closed };
  kind what = kind::closed;
  std::int64_t value = 0;   ///< a deadline, signal, process group or exit code
  std::int64_t detail = 0;  ///< the fencing token, or whether the program was stopped
  std::int64_t lease = 0;
};
using message_kind = guard_message::kind;

void send_message(int channel, const guard_message& message) {
  ::send(channel, &message, sizeof message, MSG_NOSIGNAL | MSG_DONTWAIT);
}

std::optional<guard_message> receive_message(int channel) {
  guard_message message;
  auto size = ::recv(channel, &message, sizeof message, MSG_DONTWAIT);
  // If the other side exits with unread messages, this error precedes its last ones.
  if (size < 0 && errno == ECONNRESET)
    size = ::recv(channel, &message, sizeof message, MSG_DONTWAIT);
  if (size < 0 && errno == EAGAIN)
    return std::nullopt;
  return message;
}

struct process_entry {
  pid_t id = 0;
  pid_t group = 0;
  pid_t session = 0;
};

/// Finds the living descendants of this process, because tools such as timeout(1) leave their process group.
std::vector<process_entry> descendants() {
  std::error_code error;
  // /proc may be missing, or belong to another PID namespace.
  if (std::filesystem::read_symlink("/proc/self", error) != std::to_string(::getpid()))
    return {};
  std::multimap<pid_t, process_entry> by_parent;
  for (std::filesystem::directory_iterator at{"/proc", error}, end; !error && at != end;
       at.increment(error)) {
    process_entry process{static_cast<pid_t>(std::strtol(at->path().filename().c_str(), nullptr, 10))};
    std::string line;
    if (process.id <= 0 || !std::getline(std::ifstream{at->path() / "stat"}, line, '\0'))
      continue;
    char state = 0;
    pid_t parent = 0;
    std::istringstream fields{line.substr(line.rfind(')') + 1)};
    if (fields >> state >> parent >> process.group >> process.session && state != 'Z')
      by_parent.emplace(parent, process);
  }
  std::vector<process_entry> found{{::getpid()}};
  for (std::size_t i = 0; i < found.size(); ++i)
    while (const auto child = by_parent.extract(found[i].id))
      found.push_back(child.mapped());
  found.erase(found.begin());
  return found;
}

/// The guard process.
class program_guard {
public:
  program_guard(int channel, milliseconds ttl, pid_t parent_group)
      : channel_(channel), ttl_(ttl), parent_group_(parent_group) {}

  void run(const caught_signals& signals, const std::vector<std::string>& words, const std::string& lock,
           bool is_etcd_lock) {
    ::prctl(PR_SET_NAME, "lock-guard");
    // Orphans become children of the guard, so that it can find and reap them.
    ::prctl(PR_SET_CHILD_SUBREAPER, 1);
    ::setpgid(0, 0);
    std::signal(SIGCHLD, SIG_DFL);
    sigset_t all;
    sigfillset(&all);
    ::pthread_sigmask(SIG_BLOCK, &all, nullptr);
    sigemptyset(&all);
    sigaddset(&all, SIGCHLD);
    const owned_descriptor children{::signalfd(-1, &all, SFD_CLOEXEC | SFD_NONBLOCK)};

    std::optional<guard_message> first;
    while (!(first = receive_message(channel_)))
      wait_readable({channel_}, milliseconds::max());
    if (first->what != message_kind::start)
      return;
    deadline_ = milliseconds{first->value};
    // The parent may have been frozen since it computed the deadline.
    stopped_ = boot_time() >= deadline_ - ttl_ / 4;
    if (!stopped_) {
      spawn(signals, words, is_etcd_lock ? etcd_lock_key(lock, std::to_string(first->lease)) : lock, *first);
      supervise(children.get());
    }
    send_message(channel_, {message_kind::exited, exit_code_.value_or(failed), stopped_ ? 1 : 0});
  }

private:
  void spawn(const caught_signals& signals, const std::vector<std::string>& words, const std::string& lock,
             const guard_message& start) {
    const auto guard = ::getpid();
    child_ = ::fork();
    if (child_ < 0)
      throw_system_error(words.front() + " cannot be started");
    if (child_ == 0) {
      ::setpgid(0, 0);
      ::prctl(PR_SET_PDEATHSIG, SIGKILL);
      send_message(channel_, {message_kind::started, ::getpid()});
      if (::getppid() != guard)
        ::_exit(failed);
      ::setenv("QUORATE_FENCING_TOKEN", std::to_string(start.detail).c_str(), 1);
      ::setenv("QUORATE_LOCK_LEASE", std::to_string(start.lease).c_str(), 1);
      ::setenv("QUORATE_LOCK_KEY", lock.c_str(), 1);
      signals.execute(words);
    }
    ::setpgid(child_, child_);
  }

  void supervise(int children) {
    const owned_descriptor terminal{::open("/dev/tty", O_RDWR | O_CLOEXEC)};
    for (auto terminated = false;;) {
      wait_readable({parent_gone_ ? -1 : channel_, children}, milliseconds{25});
      for (signalfd_siginfo info; ::read(children, &info, sizeof info) > 0;) {
      }
      read_messages();
      const auto has_children = reap();
      if (exit_code_ && (!has_children || (targets().empty() && ::kill(-child_, 0) != 0)))
        break;
      const auto now = boot_time();
      if (now >= deadline_ - ttl_ / 4)
        stop_by(deadline_ - ttl_ / 10);
      if (now >= kill_at_)
        signal_all(SIGKILL);
      else if (now >= terminate_at_ && !std::exchange(terminated, true))
        signal_all(SIGTERM);
      // A process of another user, or one in uninterruptible sleep, does not go away.
      if (now - leftover_grace * 5 >= kill_at_) {
        print_note("some processes of the program could not be killed");
        break;
      }
      // The program gets the terminal only when it needs it: a pager in the same pipeline may need it
      // instead.
      if (wants_terminal_ && ::tcgetpgrp(terminal.get()) == parent_group_ &&
          ::tcsetpgrp(terminal.get(), child_) == 0) {
        wants_terminal_ = false;
        ::kill(-child_, SIGCONT);
      }
    }
    if (::tcgetpgrp(terminal.get()) == child_) {
      ::tcsetpgrp(terminal.get(), parent_group_);
      ::kill(-parent_group_, SIGCONT);
    }
  }

  void read_messages() {
    while (const auto message = parent_gone_ ? std::nullopt : receive_message(channel_)) {
      parent_gone_ = message->what == message_kind::closed;
      if (message->what == message_kind::extend) {
        deadline_ = milliseconds{message->value};
      } else if (message->what == message_kind::signal) {
        ::kill(-child_, static_cast<int>(message->value));
        ::kill(-child_, SIGCONT);
      } else {
        stop_by(boot_time() + std::min(ttl_ / 20, milliseconds{500}));
      }
    }
  }

  void stop_by(milliseconds limit) {
    stopped_ = true;
    terminate_at_ = milliseconds{0};
    kill_at_ = std::min(kill_at_, limit);
  }

  /// Returns whether children remain.
  bool reap() {
    int status = 0;
    pid_t id = 0;
    while ((id = ::waitpid(-1, &status, WNOHANG | WUNTRACED)) > 0) {
      if (!WIFSTOPPED(status) && id == child_) {
        exit_code_ = exit_code_of(status);
        terminate_at_ = std::min(terminate_at_, boot_time() + leftover_grace);
        kill_at_ = std::min(kill_at_, boot_time() + leftover_grace * 2);
      } else if (WIFSTOPPED(status) && WSTOPSIG(status) == SIGTSTP) {
        // No shell knows this process group, so nobody else would resume it.
        ::kill(-child_, SIGCONT);
      } else if (WIFSTOPPED(status) && WSTOPSIG(status) != SIGSTOP) {
        wants_terminal_ = true;
      }
    }
    return id == 0;
  }

  /// A daemon in a session of its own outlives a program that finishes, but not the loss of the lock.
  [[nodiscard]] std::vector<process_entry> targets() const {
    auto all = descendants();
    std::erase_if(all, [this](const process_entry& p) { return !stopped_ && p.session != ::getsid(0); });
    return all;
  }

  void signal_all(int signal) const {
    const auto send = [signal](pid_t target) {
      ::kill(target, signal);
      ::kill(target, SIGCONT);
    };
    send(-child_);
    for (const auto& process : targets())
      if (process.group != child_)
        send(process.id);
  }

  int channel_;
  milliseconds ttl_;
  pid_t parent_group_;
  pid_t child_ = 0;
  milliseconds deadline_{0};
  milliseconds terminate_at_ = milliseconds::max();
  milliseconds kill_at_ = milliseconds::max();
  std::optional<int> exit_code_;
  bool stopped_ = false;
  bool parent_gone_ = false;
  bool wants_terminal_ = false;
};

}  // namespace

guarded_program::guarded_program(const caught_signals& signals, const std::vector<std::string>& words,
                                 const std::string& lock, milliseconds ttl, bool is_etcd_lock) {
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) != 0)
    throw_system_error("socketpair");
  channel_ = owned_descriptor{ends[0]};
  const owned_descriptor guard_end{ends[1]};
  guard_ = ::fork();
  if (guard_ < 0)
    throw_system_error(words.front() + " cannot be started");
  if (guard_ > 0)
    return;
  channel_.close();
  try {
    program_guard{guard_end.get(), ttl, ::getpgrp()}.run(signals, words, lock, is_etcd_lock);
  } catch (const std::exception& e) {
    print_note(e.what());
  }
  ::_exit(done);
}

guarded_program::~guarded_program() {
  channel_.close();
  ::waitpid(guard_, nullptr, 0);
}

void guarded_program::start(milliseconds deadline, const std::string& fencing_token,
                            const std::string& lease) {
  send_message(channel_.get(),
               {message_kind::start, deadline.count(), std::stoll(fencing_token), std::stoll(lease)});
}

void guarded_program::extend(milliseconds deadline) {
  send_message(channel_.get(), {message_kind::extend, deadline.count()});
}

void guarded_program::stop() {
  send_message(channel_.get(), {message_kind::stop});
}

void guarded_program::forward(int signal) {
  send_message(channel_.get(), {message_kind::signal, signal});
}

std::optional<guarded_program::outcome> guarded_program::finished() {
  while (const auto message = receive_message(channel_.get())) {
    if (message->what == message_kind::exited)
      return outcome{static_cast<int>(message->value), message->detail != 0};
    if (message->what == message_kind::closed) {
      if (group_ > 0)
        ::kill(-group_, SIGKILL);
      throw std::runtime_error{"the process that guards the program has died, so the program was killed"};
    }
    group_ = static_cast<pid_t>(message->value);
  }
  return std::nullopt;
}

}  // namespace quorate::cli
