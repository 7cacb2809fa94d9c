// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/locks.hpp"

#include "runtime/cli/guarded_program.hpp"
#include "runtime/cli/held_lock.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

namespace quorate::cli {

namespace {

using std::chrono::milliseconds;

/// Ctrl-Z would stop the renewals while the program runs on.
int take_signal_except_suspend(const caught_signals& signals) {
  const auto signal = signals.take();
  return signal == SIGTSTP ? 0 : signal;
}

std::string loss_message(const lock_options& options, const held_lock::standing& standing) {
  return options.name + (standing.lost.empty() ? " cannot be renewed: no endpoint is reachable and has a "
                                                 "majority, or this client has lost its "
                                                 "permission"
                                               : " is lost: " + standing.lost);
}

int report_loss(const std::string& message) {
  print_note(message);
  return failed;
}

int hold_until_signal(const held_lock& lock, const lock_options& options, const caught_signals& signals) {
  while (take_signal_except_suspend(signals) == 0) {
    const auto standing = lock.current();
    const auto left = standing.valid_until - options.ttl / 4 - boot_time();
    if (left <= milliseconds{0})
      return report_loss(loss_message(options, standing) + "; another candidate may be elected now");
    // The timeout of poll does not count time in suspend.
    wait_readable({signals.descriptor(), lock.updates()}, std::min(left, milliseconds{100}));
  }
  return done;
}

int hold_while_running(const held_lock& lock, const lock_options& options, const caught_signals& signals,
                       guarded_program& program) {
  auto standing = lock.current();
  if (!standing.lost.empty())
    return report_loss(loss_message(options, standing));
  program.start(standing.valid_until, lock.fencing_token(), lock.lease());
  for (;;) {
    wait_readable({signals.descriptor(), lock.updates(), program.descriptor()}, milliseconds::max());
    if (const auto signal = take_signal_except_suspend(signals); signal != 0)
      program.forward(signal);
    standing = lock.current();
    if (standing.lost.empty())
      program.extend(standing.valid_until);
    else
      program.stop();
    const auto outcome = program.finished();
    if (outcome && outcome->stopped)
      return report_loss("the lock " + loss_message(options, standing) + "; " + options.program.front() +
                         " was terminated");
    if (outcome)
      return outcome->exit_code;
  }
}

}  // namespace

int hold_lock(const common& c, const lock_options& options) {
  const caught_signals signals{SIGTSTP, SIGUSR1, SIGUSR2};
  // Declared first, so that it is released only after the program is gone.
  held_lock lock{c, options};
  std::optional<guarded_program> program;
  if (!options.program.empty())
    program.emplace(signals, options.program, options.name, options.ttl, options.etcd);
  for (auto acquired = false; !acquired;) {
    try {
      lock.acquire(signals.descriptor());
      acquired = true;
    } catch (const cancelled&) {
      if (const auto signal = take_signal_except_suspend(signals); signal != 0)
        return 128 + signal;
    }
  }
  if (options.announce && c.raw)
    print_object(
        {{"elected", true}, {"name", options.name}, {"fencing_token", std::stoll(lock.fencing_token())}});
  else if (options.announce)
    print("elected\n");
  flush_output();
  return program ? hold_while_running(lock, options, signals, *program)
                 : hold_until_signal(lock, options, signals);
}

}  // namespace quorate::cli
