// SPDX-License-Identifier: BSD-3-Clause
// What the supervisor asks of the part that decides about the instances of one term.
#pragma once

#include "runtime/framework/pools/pool_setup.hpp"

#include <vector>

namespace quorate {

/// It knows no actor and no clock; all times are those of pool_setup::lease_clock.
/// Invariants: each call gets one result, and is delivered at most once. An instance gets its calls in the order of `add`. A call
/// that is refused was not delivered. Once the lease has run out, no call is delivered and no response is returned.
class instance_set {
public:
  /// Identifies one start of an instance.
  struct instance_id {
    std::uint32_t index = 0;
    std::uint64_t serial = 0;  ///< counts the set's starts from 0
    friend auto operator<=>(const instance_id&, const instance_id&) = default;
  };
  struct arrival {
    std::uint64_t call = 0;
    time_point deadline{};
    std::string_view key = {};
    std::string_view user = {};
  };
  struct start {
    instance_id instance;
    std::uint64_t token_offset = 0;  ///< under a lease, its token is the term plus this
    std::string key = {};
  };
  struct delivery {
    instance_id instance;
    std::uint64_t call = 0;
  };
  struct ending {
    instance_id instance;
    bool is_forced = false;  ///< it is no longer valid, and is to be killed; otherwise it is asked to exit
  };
  /// A message that follows the instance's calls so far. Once the instance gets to it, call `probed`.
  struct probe {
    instance_id instance;
    std::uint64_t position = 0;
  };
  /// Endings come first, so that an instance is invalid before its successor starts.
  struct effects {
    std::vector<ending> endings;
    std::vector<start> starts;
    std::vector<delivery> deliveries;
    std::vector<probe> probes;
    std::vector<channel_result> results;  ///< their numbers are the calls' IDs

    void fail(std::uint64_t call, const failure& why) {
      results.push_back({call, call_fate::finished, why.code, payload{why.message}});
    }
  };

  instance_set() = default;
  instance_set(const instance_set&) = delete;
  instance_set& operator=(const instance_set&) = delete;
  virtual ~instance_set() = default;

  /// \pre IDs ascend
  virtual void add(const arrival& call, time_point now) = 0;
  /// Ends a call that has not been delivered, and ignores any other.
  virtual void cancel(std::uint64_t call) = 0;
  virtual void started(instance_id instance, time_point now) = 0;
  virtual void probed(const probe& sent, time_point now) = 0;
  /// Ignores a call that has its result already.
  virtual void finished(std::uint64_t call, errc code, payload body, time_point now) = 0;
  /// Called once for each start. `detail` may quote a user's call, so the callers of the open ones get only `why`. It is empty
  /// if the instance has quit without an error.
  virtual void exited(instance_id instance, const std::string& why, const std::string& detail,
                      time_point now) = 0;
  virtual void set_valid_until(time_point valid_until) = 0;
  /// Refuses queued and later calls, lets open ones finish within the pool's `drain`, and then ends the instances.
  virtual void stop(time_point now) = 0;

  [[nodiscard]] virtual effects take(time_point now) = 0;
  /// When `take` has to be called again.
  [[nodiscard]] virtual time_point due() const = 0;
  [[nodiscard]] virtual const instance_counts& counts() const = 0;

  virtual void verify() const = 0;

protected:
  static constexpr std::size_t failure_text_bytes_max = 500;

  /// The error of a call that was open when its instance ended.
  [[nodiscard]] static failure interrupted_call(std::string_view pool, const std::string& why) {
    return {errc::unknown_outcome, "the instance of " + quorate::quoted(pool) + " " + why +
                                       "; the call may or may not have been executed"};
  }
};

}  // namespace quorate
