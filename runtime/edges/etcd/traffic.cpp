// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/edges/etcd/traffic.hpp"

namespace quorate::etcd {

void traffic_counter::count_call(const grpc_method& method, grpc_code code, duration took) {
  const std::lock_guard lock{mutex_};
  auto& counts = methods_[&method];
  ++counts.by_code.at(static_cast<std::size_t>(code));
  if (method.streams_responses)
    return;
  counts.took.add(took);
  if (code == grpc_code::unavailable || code == grpc_code::resource_exhausted || code == grpc_code::internal)
    ++totals_.refused;
}

void traffic_counter::set_watchers(std::size_t count) {
  const std::lock_guard lock{mutex_};
  totals_.watchers = count;
}

etcd_traffic traffic_counter::get(time_point now, bool sample) {
  const std::lock_guard lock{mutex_};
  auto out = totals_;
  for (const auto& [method, counts] : methods_) {
    auto& named = out.methods[method->path.substr(1)];
    named.took = counts.took;
    for (std::size_t code = 0; code < counts.by_code.size(); ++code)
      if (counts.by_code[code] > 0)
        named.codes[std::string{to_string(static_cast<grpc_code>(code))}] = counts.by_code[code];
  }
  writes_->copy_to(out, now, sample);
  return out;
}

}  // namespace quorate::etcd
