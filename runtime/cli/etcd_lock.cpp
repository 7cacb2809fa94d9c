// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/etcd_lock.hpp"

#include "actors/service.hpp"
#include "runtime/machines/kv/kv.pb.h"

#include <array>
#include <charconv>

namespace quorate::cli {

std::string etcd_lock_key(const std::string& name, const std::string& lease) {
  std::array<char, 20> digits{};
  auto* const end = std::to_chars(digits.data(), digits.data() + digits.size(), std::stoll(lease), 16).ptr;
  return name + "/" + std::string{digits.data(), end};
}

etcd_lock_holder read_etcd_lock_holder(endpoints& from, const std::string& name) {
  kvs::msg::Query query;
  auto& oldest = *query.mutable_range();
  oldest.set_key(name + "/");
  oldest.set_range_end(name + "0");
  oldest.set_sort_target(kvs::msg::Range::CREATE);
  oldest.set_sort_order(kvs::msg::Range::ASCEND);
  oldest.set_limit(1);
  oldest.set_keys_only(true);
  request read{.method = "POST",
               .target = "/query?service=" + std::to_string(key_value_service),
               .body = query.SerializeAsString(),
               .fields = {{"Content-Type", "application/octet-stream"}},
               .repeat = repetition::harmless};
  auto response = from.ask(read);
  // A cluster that runs only the key-value store has no services.
  if (error_code_of(response) == "bad_parameter") {
    read.target = "/query";
    response = from.ask(read);
  }
  if (response.status == 503 || response.status == 429)
    throw unreachable{refused{response}.what()};
  if (response.status != 200)
    throw refused{response};
  kvs::msg::RangeAnswer answer;
  if (!answer.ParseFromString(response.body))
    throw std::runtime_error{"the cluster's list of contenders for " + name + " cannot be parsed"};
  if (answer.entries().empty())
    return {};
  const auto& holder = answer.entries(0);
  return {holder.key(), std::to_string(holder.lease()), std::to_string(holder.create_revision())};
}

}  // namespace quorate::cli
