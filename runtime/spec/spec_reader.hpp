// SPDX-License-Identifier: BSD-3-Clause
// From the parsed text of a spec to the spec.
#pragma once

#include "runtime/spec/cluster_spec.hpp"
#include "runtime/spec/spec_keys.hpp"
#include "runtime/spec/spec_template.hpp"
#include "runtime/spec/spec_text.hpp"

#include <caf/config_value.hpp>

#include <deque>
#include <map>

namespace quorate {

/// Holds a parsed text against the table of keys, types and ranges, and fills in a cluster_spec.
class spec_reader {
public:
  /// All three outlive the reader.
  spec_reader(const spec_text& text, const known_names& known, std::string_view source)
      : text_(text), known_(known), source_(source) {}

  [[nodiscard]] spec_result run();

private:
  [[nodiscard]] status check_keys();
  [[nodiscard]] status unknown_key(const std::string& path) const;
  /// Expands the variables in the value of a known key, and checks its type.
  [[nodiscard]] status check_value(const std::string& path, value_kind kind);
  /// Makes the expansion of `text` the value of the known key `path`.
  [[nodiscard]] status expand_value(const std::string& path, const std::string& text,
                                    const spec_placeholders& placeholders);
  [[nodiscard]] status read_name_pattern();
  [[nodiscard]] status expand_node_pattern();
  void replace_value(const std::string& path, caf::config_value value);
  [[nodiscard]] status read_names();
  [[nodiscard]] status read_name(const std::string& path, std::string& out) const;
  /// One of `names`; `out` holds the default.
  [[nodiscard]] status read_choice(const std::string& path, const std::vector<std::string>& names,
                                   std::string& out) const;
  [[nodiscard]] status read_nodes();
  [[nodiscard]] status read_node(std::size_t at);
  /// An IP address or a name, in its one spelling.
  [[nodiscard]] status read_host(const std::string& path, std::string_view text, std::string& out) const;
  [[nodiscard]] status read_endpoint(const std::string& path, std::string& to_host,
                                     std::uint16_t& to_port) const;
  [[nodiscard]] status check_addresses() const;
  [[nodiscard]] status read_placement(const std::string& path, node_spec& node) const;
  [[nodiscard]] status read_keyspaces();
  [[nodiscard]] status read_keyspace(const std::string& path);
  [[nodiscard]] status read_pools();
  [[nodiscard]] status read_pool(const std::string& path);
  [[nodiscard]] status read_pool_limits(const std::string& path, pool_spec& pool) const;
  [[nodiscard]] status read_pool_nodes(const std::string& path, pool_spec& pool);
  [[nodiscard]] status read_pool_balancer(const std::string& path, pool_spec& pool) const;
  [[nodiscard]] status read_options();
  [[nodiscard]] status read_options_of(const std::string& what, const std::string& used,
                                       const std::vector<std::string>& names,
                                       std::map<std::string, std::string>& out) const;
  [[nodiscard]] status read_timeouts();
  [[nodiscard]] status read_replacement();
  [[nodiscard]] status read_limits();
  [[nodiscard]] status read_tls();
  [[nodiscard]] status read_access();
  [[nodiscard]] status read_security();
  [[nodiscard]] status read_origins();
  [[nodiscard]] status read_allowed_hosts();
  void read_flag(const std::string& path, bool& out) const;

  [[nodiscard]] status read_duration(const std::string& path, duration least, duration most,
                                     duration& out) const;
  [[nodiscard]] status read_number(const std::string& path, std::uint64_t least, std::uint64_t most,
                                   std::uint64_t& out) const;

  void flatten(const caf::config_value& value, const std::string& path);
  [[nodiscard]] const caf::config_value* value_at(const std::string& path) const;
  [[nodiscard]] failure fail(const std::string& path, std::string_view what) const;

  const spec_text& text_;
  const known_names& known_;
  std::string_view source_;
  std::map<std::string, const caf::config_value*> values_;
  std::deque<caf::config_value> replacements_;    ///< the values that are not in `text_`
  std::map<std::string, std::string> templates_;  ///< expanded values as they were written, by path
  cluster_spec spec_;
};

}  // namespace quorate
