// SPDX-License-Identifier: BSD-3-Clause
// Describes the subcommands. Parsing, help, the man page and shell completion are all derived from this description.
#pragma once

#include "runtime/cli/asking.hpp"
#include "runtime/cli/requests/value_texts.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::cli {

enum class value_type : std::uint8_t {
  flag,
  text,
  number,        ///< decimal, not negative
  integer,       ///< decimal, signed
  milliseconds,  ///< a number, or a duration with a unit
  seconds,       ///< the same
  bytes          ///< a number, or a size with a unit
};

/// An option, such as "--ttl" or "-K,--config", or a positional argument, such as "key".
struct parameter {
  std::string_view name;
  value_type type = value_type::flag;
  std::string_view help;
  std::string_view fallback = {};
  std::string_view suggestions = {};  ///< for completion, separated by spaces
  bool is_closed = false;             ///< only the suggestions are valid
  bool is_required = false;
  bool is_repeated = false;
  std::uint64_t min = 0;
  std::uint64_t max = UINT64_MAX;
  std::string_view implied = {};  ///< the value of a numeric option that is given without one
  bool needs_unit = false;        ///< a duration after which data is gone

  [[nodiscard]] parameter required() const;
  [[nodiscard]] parameter repeated() const;
  [[nodiscard]] parameter with_unit() const;
  [[nodiscard]] parameter by_default(std::string_view value) const;
  [[nodiscard]] parameter implying(std::string_view value) const;
  [[nodiscard]] parameter between(std::uint64_t low, std::uint64_t high = UINT64_MAX) const;
  [[nodiscard]] parameter suggest(std::string_view words) const;
  [[nodiscard]] parameter one_of(std::string_view words) const;

  /// The name without its short form.
  [[nodiscard]] std::string long_name() const { return std::string{name.substr(name.find(',') + 1)}; }
  [[nodiscard]] bool is_option() const { return name.starts_with('-'); }
  /// The placeholder for its value in help texts, such as "MS" or "bash|zsh".
  [[nodiscard]] std::string label() const;
  /// Returns a number in plain decimal form and a text unchanged. Throws std::invalid_argument.
  [[nodiscard]] std::string checked(const std::string& value) const;
};

[[nodiscard]] parameter flag(std::string_view name, std::string_view help);
[[nodiscard]] parameter text_value(std::string_view name, std::string_view help);
[[nodiscard]] parameter number_value(std::string_view name, std::string_view help);
[[nodiscard]] parameter duration_value(std::string_view name, std::string_view help);

struct command;

/// The checked values of one command line, by long name.
struct invocation {
  const command* root = nullptr;
  const command* chosen = nullptr;
  std::map<std::string, std::vector<std::string>> values;
  bool has_separator = false;    ///< the command line contains "--"
  bool has_own_timeout = false;  ///< the command line contains --timeout
  std::shared_ptr<cluster_pin> pin = std::make_shared<cluster_pin>();

  [[nodiscard]] bool has(const std::string& name) const { return values.contains(name); }
  /// These return an empty or zero value for a missing parameter.
  [[nodiscard]] std::vector<std::string> list(const std::string& name) const;
  [[nodiscard]] std::string text(const std::string& name) const;
  [[nodiscard]] std::uint64_t number(const std::string& name) const;
  /// Returns a file name. A shell leaves the ~ in --dir=~/x, so this expands it, unless that file exists.
  [[nodiscard]] std::string path(const std::string& name) const;
  /// Returns a value for a JSON string. Throws std::invalid_argument if it is not UTF-8.
  [[nodiscard]] std::string utf8(const std::string& name) const;
  /// Returns a value as one segment of a path. Throws std::invalid_argument if it is empty.
  [[nodiscard]] std::string segment(const std::string& name) const;
  [[nodiscard]] bool as_json() const { return has("--json"); }

  /// Reads the credential files, so offline commands do not call it.
  [[nodiscard]] common settings() const;
  /// Throws std::invalid_argument if --keyspace or --shard is given to a subcommand that would ignore it.
  void check_keyspace_options() const;
  /// Sends one request to the cluster, within --keyspace for a data command. Throws `refused` unless it
  /// succeeds.
  reply send(const request& what) const;
  /// Deletes the object of `collection` that the parameter `name` identifies, and says so. Returns the exit
  /// code.
  [[nodiscard]] int remove(const std::string& collection, const std::string& name) const;
};

struct command {
  std::string_view name;
  std::string_view summary;
  std::string_view example;
  std::vector<parameter> accepts = {};
  /// Returns the exit code. Null if a subcommand is required.
  int (*run)(const invocation&) = nullptr;
  std::vector<command> subcommands = {};
  std::string_view alias = {};
  bool is_data_command = false;   ///< --keyspace and --shard select its data
  std::string_view heading = {};  ///< under which the parent's help lists it
  std::string_view details = {};  ///< a paragraph that its own help and the man page add to the summary

  /// The reference is valid until the next call.
  command& add(std::string_view child, std::string_view child_summary, std::string_view child_example,
               std::initializer_list<parameter> child_accepts = {},
               int (*child_run)(const invocation&) = nullptr);
  /// Adds a data command in the same way.
  command& add_data(std::string_view child, std::string_view child_summary, std::string_view child_example,
                    std::initializer_list<parameter> child_accepts, int (*child_run)(const invocation&));
  /// Sets `details`, and returns this command.
  command& with_details(std::string_view text);
};

/// Each of these adds one group of subcommands, and is defined in the file of the same name without "add_".
void add_key_commands(command& root);
void add_log_commands(command& root);
void add_actor_commands(command& root);
void add_effect_commands(command& actor);
void add_entity_commands(command& root);
void add_erasure_commands(command& root);
void add_workflow_commands(command& root);
void add_queue_commands(command& root);
void add_pool_commands(command& root);
void add_program_commands(command& root);
void add_schema_commands(command& root);
void add_move_command(command& actor);
void add_lease_commands(command& root);
void add_keyspace_commands(command& root);
void add_cluster_commands(command& root);
void add_doctor_command(command& root);
void add_health_command(command& root);
void add_snapshot_commands(command& root);
void add_backup_commands(command& root);
void add_import_command(command& root);
void add_user_commands(command& root);
void add_role_commands(command& root);
void add_cert_commands(command& root);
void add_new_command(command& root);
void add_dev_command(command& root);
void add_bench_command(command& root);
void add_completion_command(command& root);

/// Without --keyspace, it selects that of the actor's class, unless group 0 still has data of the actor and so accepts it.
[[nodiscard]] common actor_settings(const invocation& args);

}  // namespace quorate::cli
