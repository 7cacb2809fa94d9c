// SPDX-License-Identifier: BSD-3-Clause
#include "quorate/pool.hpp"

#include "actors/wording.hpp"
#include "runtime/framework/handles/handle_operation.hpp"

#include <caf/scheduled_actor.hpp>

namespace quorate {

namespace {

constexpr std::size_t handler_error_bytes_max = 1'024;

class instance_access final : public cluster_access {
public:
  explicit instance_access(const pool_resources& pool) : cluster_access(*pool.system) {
    connect(pool.connect(), {.keyspace = pool.keyspace}, pool.seed);
  }
};

caf::error error_of_exception(std::exception_ptr& thrown) {
  try {
    std::rethrow_exception(thrown);
  } catch (const rejection& refusal) {
    return reject_call(refusal.what());
  } catch (const std::exception& error) {
    return caf::make_error(caf::sec::runtime_error, std::string{error.what()});
  } catch (...) {
    return caf::make_error(caf::sec::runtime_error,
                           std::string{"it threw an object that is not a std::exception"});
  }
}

}  // namespace

cluster_access& instance_context::cluster() const {
  auto& pool = *state_->shared;
  std::call_once(pool.connected, [&] { pool.access = std::make_shared<instance_access>(pool); });
  return *static_cast<instance_access*>(pool.access.get());
}

caf::error reject_call(std::string why) {
  return detail::to_error({errc::precondition_failed, std::move(why)});
}

failure detail::read_handler_error(const caf::error& error) {
  const auto text = error_text(error).substr(0, handler_error_bytes_max);
  if (error == request_error::rejected)
    return {errc::precondition_failed, text};
  return {errc::unknown_outcome, "the handler has failed, and may have had effects: " + printable(text)};
}

bool detail::prepare_instance(caf::scheduled_actor& self, instance_state& state) {
  state.self = &self;
  // CAF's own handler would print to stdout.
  self.set_exception_handler(
      [](caf::scheduled_actor*, std::exception_ptr& thrown) { return error_of_exception(thrown); });
  return state.is_valid();
}

}  // namespace quorate
