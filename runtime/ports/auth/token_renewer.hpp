// SPDX-License-Identifier: BSD-3-Clause
// Extends the login tokens that a node's clients use.
#pragma once

#include "runtime/access/rules.hpp"
#include "runtime/ports/auth/access_requests.hpp"

#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <thread>

namespace quorate {

/// Collects the tokens in use and replicates their new expiry, so that it holds at every node and after a restart.
/// A token is renewed at most once per `step`, unless newer logins are about to displace it. One command carries
/// many tokens, and is repeated until the node's rules show its effect. Thread-safe.
class token_renewer {
public:
  static constexpr std::chrono::minutes step{1};
  /// Between two commands.
  static constexpr std::chrono::milliseconds pause{100};
  /// Before a command that had no effect is repeated.
  static constexpr std::chrono::seconds retry_after{1};

  struct parts {
    std::function<shared_rules()> rules;
    /// Submits a change of users in the node's name, or drops it. Nobody waits for the reply.
    std::function<void(client_request)> submit;
  };

  token_renewer() = default;
  ~token_renewer() { stop(); }
  token_renewer(const token_renewer&) = delete;
  token_renewer& operator=(const token_renewer&) = delete;

  /// The time without use after which a login ends. Set it before the first use.
  /// `is_fixed`: as with etcd's JWTs, it counts from the login, and only open streams outlast it.
  void set_login_lifetime(std::chrono::seconds lifetime, bool is_fixed = false) {
    is_fixed_ = is_fixed;
    lifetime_s_ = static_cast<std::uint64_t>(lifetime.count());
  }
  [[nodiscard]] std::uint64_t login_lifetime_s() const;
  [[nodiscard]] new_token issue_login(const std::string& user, const token_clock& clock = {}) const;

  /// Uses are ignored until this is called. \pre it has not been called before
  void start(parts node);
  /// No function of `parts` is called afterwards.
  void stop();

  /// Reports that the token `number` was used at `now_ms`. Takes no lock unless a renewal is due.
  void note_use(const access_rules& rules, std::uint64_t number, std::uint64_t now_ms);

private:
  void run();
  /// Forgets the tokens that need no renewal any more, and returns the change for the others.
  /// \pre `mutex_` is held
  [[nodiscard]] access::Change pending_change(const access_rules& rules);

  parts node_;
  std::uint64_t lifetime_s_ = 0;  ///< 0: the default
  bool is_fixed_ = false;
  std::mutex mutex_;
  std::condition_variable changed_;
  /// The expiry that each token has earned. Only valid tokens get here, so `limits::tokens_max` bounds it.
  std::map<std::uint64_t, std::uint64_t> earned_ms_;
  bool has_news_ = false;
  bool running_ = false;
  std::thread thread_;  ///< begins with the first use
};

}  // namespace quorate
