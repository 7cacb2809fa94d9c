// SPDX-License-Identifier: BSD-3-Clause
// Expands the variables of a spec, and turns a pattern of nodes into the values of the equivalent list.
#include "actors/limits.hpp"
#include "actors/wording.hpp"
#include "runtime/encoding/number.hpp"
#include "runtime/spec/spec_keys.hpp"
#include "runtime/spec/spec_reader.hpp"
#include "runtime/spec/spec_spelling.hpp"

#include <algorithm>
#include <array>

namespace quorate {

namespace {

constexpr std::uint64_t default_voters = 3;
/// The name comes first, because the others can refer to it.
constexpr std::array<std::string_view, 7> pattern_fields{"name", "host", "port", "listen",
                                                         "http", "etcd", "zone"};

/// "${" is valid in the path of a file or URL, and keeps its literal meaning there.
bool has_variable(const std::string& path, value_kind kind, std::string_view text) {
  if (path.starts_with("cluster.tls.") && kind == value_kind::text)
    return false;
  if (constexpr std::string_view scheme = "http://";
      path == "cluster.observe.traces" && text.starts_with(scheme))
    text = text.substr(0, text.find('/', scheme.size()));
  return text.contains("${");
}

/// Whether the key takes "auto" besides a number. Its reader checks the text.
bool may_be_auto(const std::string& path) {
  return pattern_of(path) == "cluster.keyspaces[].shards";
}

/// Returns `text` as a value of this kind, or as a string if it is none.
caf::config_value typed_value(const std::string& text, value_kind kind) {
  if (std::int64_t whole = 0;
      (kind == value_kind::number || kind == value_kind::size) && encoding::parse_number(text, whole))
    return caf::config_value{whole};
  if (double fraction = 0; kind == value_kind::fraction && encoding::parse_number(text, fraction))
    return caf::config_value{fraction};
  caf::config_value value{text};
  convert_value(value, kind);
  return value;
}

}  // namespace

void spec_reader::replace_value(const std::string& path, caf::config_value value) {
  values_[path] = &replacements_.emplace_back(std::move(value));
}

status spec_reader::expand_value(const std::string& path, const std::string& text,
                                 const spec_placeholders& placeholders) {
  const auto result = expand_template(text, placeholders);
  if (const auto* problem = std::get_if<failure>(&result))
    return fail(path, problem->message);
  const auto& expanded = std::get<std::string>(result);
  if (expanded != text)
    templates_[path] = text;
  // Kubernetes passes a missing label as an empty variable.
  if (expanded.empty() && !text.empty() && leaf_of(path) == "zone") {
    values_.erase(path);
    return {};
  }
  const auto kind = *kind_of_key(pattern_of(path));
  auto value = typed_value(expanded, kind);
  if (!is_of(value, kind) && !may_be_auto(path))
    return fail(path, "must be " + std::string{described(kind)} + ", not " + quoted(expanded));
  replace_value(path, std::move(value));
  return {};
}

status spec_reader::check_value(const std::string& path, value_kind kind) {
  const auto* value = value_at(path);
  if (value == nullptr || (path == "cluster.nodes" && is_of(*value, value_kind::dictionary)))
    return {};
  if (const auto* text = caf::get_if<std::string>(value)) {
    if (parent_of(path) == "cluster.nodes" && std::ranges::count(pattern_fields, leaf_of(path)) > 0)
      return {};  // expanded for each node
    if (pattern_of(path) == "cluster.pools[].nodes")
      return {};  // stands for a list of one
    if (has_variable(path, kind, *text))
      return expand_value(path, *text, {});
    if (may_be_auto(path))
      return {};
  }
  if (is_of(*value, kind))
    return {};
  return fail(path, "must be " + std::string{described(kind)} + ", not " + std::string{described(*value)});
}

status spec_reader::read_name_pattern() {
  const std::string path = "cluster.nodes.name";
  auto result = expand_template(caf::get<std::string>(*value_at(path)), {{"{i}", "{i}"}});
  if (const auto* problem = std::get_if<failure>(&result))
    return fail(path, problem->message);
  auto& name = std::get<std::string>(result);
  if (const auto first = name.find("{i}"); first == std::string::npos || first != name.rfind("{i}"))
    return fail(path,
                quoted(name) + R"( must contain {i} once, as in "node-{i}"; a list of nodes needs brackets)");
  spec_.node_pattern = std::move(name);
  return {};
}

status spec_reader::expand_node_pattern() {
  const auto* pattern = value_at("cluster.nodes");
  if (pattern == nullptr || !is_of(*pattern, value_kind::dictionary))
    return {};
  if (value_at("cluster.nodes.name") == nullptr)
    return fail("cluster.nodes.name", "missing");
  if (auto problem = read_name_pattern())
    return problem;
  if (value_at("cluster.nodes.count") == nullptr)
    return fail("cluster.nodes.count", "missing");
  std::uint64_t count = 0;
  if (auto problem = read_number("cluster.nodes.count", 1, limits::configured_nodes_max, count))
    return problem;
  auto voters = std::min(count, default_voters);
  if (auto problem = read_number("cluster.nodes.voters", 1, limits::members_max, voters))
    return problem;
  if (voters > count)
    return fail("cluster.nodes.voters", std::to_string(voters) +
                                            " is more than cluster.nodes.count, which is " +
                                            std::to_string(count));
  replace_value("cluster.nodes", caf::config_value{caf::config_value::list(count)});
  for (std::uint64_t i = 0; i < count; ++i) {
    const auto node = "cluster.nodes[" + std::to_string(i) + "]";
    values_[node] = pattern;
    replace_value(node + ".votes", caf::config_value{i < voters});
    spec_placeholders placeholders{{"{i}", std::to_string(i)}};
    for (const auto field : pattern_fields) {
      const auto path = node + "." + std::string{field};
      const auto* value = value_at("cluster.nodes." + std::string{field});
      if (value == nullptr)
        continue;
      if (auto problem = expand_value(path, option_text(*value).value_or(""), placeholders))
        return problem;
      if (field == "name")
        placeholders["{name}"] = caf::get<std::string>(*value_at(path));
    }
  }
  return {};
}

}  // namespace quorate
