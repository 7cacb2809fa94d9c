// SPDX-License-Identifier: BSD-3-Clause
// The values of etcd's flags, from the command line, the environment or a YAML file.
#pragma once

#include "actors/ids.hpp"
#include "runtime/etcd/mode/flag_table.hpp"

#include <map>
#include <optional>
#include <stdexcept>
#include <vector>

namespace quorate::etcd_mode {

/// One sentence that names the setting and the remedy.
class bad_setting : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

/// As Go's time.ParseDuration, but a negative value gives 0: "1h30m", "0.5s", "0".
[[nodiscard]] std::optional<duration> parse_go_duration(std::string_view text);

/// All functions throw `bad_setting`. A name must be that of a flag. An empty value counts as none.
class flag_values {
public:
  /// A flag wins over a variable, and --config-file replaces both. `environment` holds "NAME=VALUE".
  flag_values(std::span<const std::string> arguments, std::span<const std::string> environment);

  [[nodiscard]] bool has(std::string_view name) const { return values_.contains(name); }
  // These fall back to the default.
  [[nodiscard]] std::string text(std::string_view name) const;
  [[nodiscard]] bool is_on(std::string_view name) const;
  [[nodiscard]] std::int64_t number(std::string_view name, std::int64_t least,
                                    std::int64_t most = INT64_MAX) const;
  /// The position of the value among `choices`, whatever its case.
  [[nodiscard]] std::size_t choice(std::string_view name, const std::vector<std::string>& choices) const;
  /// "--NAME: "VALUE" " and `what`.
  [[nodiscard]] bad_setting mistake(std::string_view name, const std::string& what) const;

  /// About input that has no effect.
  [[nodiscard]] const std::vector<std::string>& warnings() const { return warnings_; }

private:
  void set(const flag& known, const std::string& value);
  void read_environment(std::span<const std::string> environment);
  void read_arguments(std::span<const std::string> arguments);
  void read_file(const std::string& path);

  std::map<std::string, std::string, std::less<>> values_;
  std::vector<std::string> warnings_;
};

}  // namespace quorate::etcd_mode
