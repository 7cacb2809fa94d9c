// SPDX-License-Identifier: BSD-3-Clause
// Reads the pools of a spec. The reader does not know which pools the program has.
#include "actors/spelling.hpp"
#include "actors/user_name.hpp"
#include "actors/wording.hpp"
#include "runtime/framework/replicated/pool_interface.hpp"
#include "runtime/spec/spec_reader.hpp"

#include <fnmatch.h>

#include <algorithm>

namespace quorate {

status spec_reader::read_pools() {
  const auto* value = value_at("cluster.pools");
  const auto count = value == nullptr ? 0 : caf::get<caf::config_value::list>(*value).size();
  if (count > limits::pools_max)
    return fail("cluster.pools", "there are " + std::to_string(count) + " pools, but at most " +
                                     std::to_string(limits::pools_max) + " are allowed");
  for (std::size_t i = 0; i < count; ++i)
    if (auto problem = read_pool("cluster.pools[" + std::to_string(i) + "]"))
      return problem;
  return {};
}

status spec_reader::read_pool(const std::string& path) {
  if (const auto* value = value_at(path); !is_of(*value, value_kind::dictionary))
    return fail(path, R"(must be a dictionary such as { name = "renderer" }, not )" +
                          std::string{described(*value)});
  const auto* name = value_at(path + ".name");
  if (name == nullptr)
    return fail(path + ".name", "missing");
  pool_spec pool{caf::get<std::string>(*name)};
  if (!is_pool_name(pool.name))
    return fail(path + ".name", quoted(pool.name) + " is not a valid name: use 1 to 64 letters, digits, "
                                                    "dots, - and _, and begin with a letter or a digit");
  if (const auto twin = std::ranges::find(spec_.pools, pool.name, &pool_spec::name);
      twin != spec_.pools.end())
    return fail(path + ".name", quoted(pool.name) + " is already the name of cluster.pools[" +
                                    std::to_string(twin - spec_.pools.begin()) + "]");
  if (const auto* value = value_at(path + ".detached"))
    pool.detached = caf::get<bool>(*value);
  if (const auto* value = value_at(path + ".cancel-abandoned"))
    pool.cancel_abandoned = caf::get<bool>(*value);
  // An empty name would give the instances all data, which an unset variable must not do.
  if (const auto* value = value_at(path + ".user");
      value != nullptr && !is_user_name(pool.user.emplace(caf::get<std::string>(*value))))
    return fail(path + ".user", quoted(*pool.user) + " is not a valid name of a user");
  if (auto problem = read_pool_limits(path, pool))
    return problem;
  if (auto problem = read_pool_nodes(path + ".nodes", pool))
    return problem;
  if (auto problem = read_pool_balancer(path, pool))
    return problem;
  spec_.pools.push_back(std::move(pool));
  return {};
}

status spec_reader::read_pool_limits(const std::string& path, pool_spec& pool) const {
  const auto instances_max =
      pool.detached.value_or(false) ? limits::detached_instances_max : limits::node_instances_max;
  for (const auto& [key, most, out] :
       {std::tuple{".instances", instances_max, &pool.instances},
        std::tuple{".concurrency", limits::pool_concurrency_max, &pool.concurrency},
        std::tuple{".keys-max", limits::virtual_keys_max, &pool.keys_max}}) {
    std::uint64_t number = 0;
    if (auto problem = read_number(path + key, 1, most, number))
      return problem;
    if (number != 0)
      *out = static_cast<std::uint32_t>(number);
  }
  using std::chrono::milliseconds;
  for (const auto& [key, least, out] :
       {std::tuple{".drain", milliseconds{0}, &pool.drain},
        std::tuple{".handler-timeout", milliseconds{1}, &pool.handler_timeout},
        std::tuple{".lease", limits::singleton_lease_min, &pool.lease},
        std::tuple{".idle", milliseconds{1}, &pool.idle}})
    if (value_at(path + key) != nullptr)
      if (auto problem = read_duration(path + key, least, limits::pool_time_max, out->emplace()))
        return problem;
  return {};
}

status spec_reader::read_pool_nodes(const std::string& path, pool_spec& pool) {
  const auto* value = value_at(path);
  if (value == nullptr)
    return {};
  const auto* list = caf::get_if<caf::config_value::list>(value);
  auto& patterns = pool.nodes.emplace();
  for (std::size_t i = 0; i < (list == nullptr ? 1 : list->size()); ++i) {
    const auto at = list == nullptr ? path : path + "[" + std::to_string(i) + "]";
    const auto* text = caf::get_if<std::string>(value_at(at));
    if (text == nullptr)
      return fail(at,
                  R"(must be a quoted name such as "gpu-*", not )" + std::string{described(*value_at(at))});
    const auto expanded = expand_template(*text, {});
    if (const auto* problem = std::get_if<failure>(&expanded))
      return fail(at, problem->message);
    const auto& pattern = patterns.emplace_back(std::get<std::string>(expanded));
    if (pattern.empty() || pattern.find_first_of("[\\, ") != std::string::npos)
      return fail(at, quoted(pattern) +
                          R"( is not one name with the wildcards * and ?; list several as ["a", "b"])");
    // Nodes that join later need not be in the file.
    if (std::ranges::none_of(spec_.nodes, [&](const node_spec& node) {
          return ::fnmatch(pattern.c_str(), node.name.c_str(), 0) == 0;
        }))
      spec_.warnings.push_back(fail(at, quoted(pattern) + " matches none of cluster.nodes").message);
  }
  return {};
}

status spec_reader::read_pool_balancer(const std::string& path, pool_spec& pool) const {
  const auto options_path = path + ".balancer-options";
  auto& options = pool.balancer_options;
  if (const auto* value = value_at(options_path))
    for (const auto& [name, option] : *caf::get_if<caf::settings>(value)) {
      auto text = option_text(option);
      if (!text)
        return fail(options_path + "." + name,
                    "must be a single value, not " + std::string{described(option)});
      options.emplace(name, std::move(*text));
    }
  // The options of the program's own choice are checked when the node starts.
  if (value_at(path + ".balancer") == nullptr)
    return {};
  if (auto problem = read_choice(path + ".balancer", known_.balancers, pool.balancer.emplace()))
    return problem;
  if (!known_.check_balancer)
    return {};
  const auto check = [&](const spelling::option_map& some) {
    return known_.check_balancer(*pool.balancer, some);
  };
  options = spelling::respell_options(options, std::not_fn(check));
  const auto problem = check(options);
  return problem ? status{fail(options_path, printable(problem->message))} : status{};
}

}  // namespace quorate
