// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/mode/flag_values.hpp"

#include "actors/ensure.hpp"
#include "actors/rows.hpp"
#include "actors/spelling.hpp"
#include "actors/wording.hpp"

#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <filesystem>
#include <fstream>
#include <set>

namespace quorate::etcd_mode {

namespace {

using namespace std::chrono_literals;

std::string suggestion_for(const std::string& name) {
  const auto close = nearest(name, names_of(all_flags()));
  return close.empty() ? " (see --help)" : "; did you mean " + close + "?";
}

std::string lower_case(std::string text) {
  std::ranges::transform(text, text.begin(),
                         [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
  return text;
}

/// Leaves out the flags that are actions: images set ETCD_VERSION, for example.
const flag* find_setting(const std::string& name) {
  return name == "version" || name == "help" || name == "h" ? nullptr : find_flag(name);
}

/// The flag for "key" or "section.key" in the YAML file; null if there is none.
const flag* flag_for_key(const std::string& path) {
  static const std::set<std::string> tls_keys{
      "cert-file",        "key-file",        "client-cert-file", "client-key-file",
      "client-cert-auth", "trusted-ca-file", "auto-tls",         "skip-client-san-verification"};
  // Go also fills the fields of etcd's structures that have no documented key.
  static const std::map<std::string, std::string> aliases{
      {"clienttlsinfo.crlfile", "client-crl-file"},
      {"peertlsinfo.crlfile", "peer-crl-file"},
      {"peertlsinfo.skipclientsanverify", "peer-skip-client-san-verification"},
      {"discovery-config.token", "discovery-token"},
      // Many files in use have this spelling, which etcd overlooks.
      {"peer-transport-security.peer-client-cert-auth", "peer-client-cert-auth"}};
  if (const auto alias = aliases.find(path); alias != aliases.end())
    return find_flag(alias->second);
  const auto key = path.substr(path.find('.') + 1);
  if (path.starts_with("socket-options."))
    return find_flag("socket-" + key);
  const auto is_peer = path.starts_with("peer-transport-security.");
  if (!is_peer && !path.starts_with("client-transport-security."))
    return find_setting(path);
  if (key == "allowed-cn" || key == "allowed-hostname")
    return find_flag((is_peer ? "peer-cert-" : "client-cert-") + key);
  return tls_keys.contains(key) ? find_flag(is_peer ? "peer-" + key : key) : nullptr;
}

/// Whether etcd would act on this key, for which there is no flag, to restrict access.
bool is_unsafe_to_ignore(const std::string& path) {
  return path.contains("tlsinfo.allowed") || path.ends_with("tlsinfo.ciphersuites") ||
         (path.starts_with("hostwhitelist.") && !path.ends_with('*'));
}

/// The entries of a map, as etcd reads them: keys in any case, `<<` merged in its place, and the last one wins.
std::map<std::string, YAML::Node> entries_of(const YAML::Node& map) {
  constexpr std::size_t entries_max = 10'000;  // an alias can refer to itself
  std::map<std::string, YAML::Node> out;
  std::vector<std::pair<std::string, YAML::Node>> pending{{"<<", map}};
  for (std::size_t count = 0; !pending.empty(); ++count) {
    const auto [key, value] = pending.back();
    pending.pop_back();
    if (count + pending.size() > entries_max)
      throw YAML::Exception{value.Mark(), "too many keys, or << refers to itself"};
    if (key != "<<")
      out.emplace(key, value);
    else if (value.IsScalar())
      throw YAML::Exception{value.Mark(), "<< needs a map or its alias"};
    else if (value.IsSequence())
      for (auto i = value.size(); i > 0; --i)
        pending.emplace_back(key, value[i - 1]);
    else
      for (const auto& entry : value)
        pending.emplace_back(lower_case(entry.first.Scalar()), entry.second);
  }
  return out;
}

YAML::Node load_yaml(const std::string& path) {
  std::ifstream file{path};
  if (!file)
    throw YAML::BadFile{path};
  std::string text{std::istreambuf_iterator<char>{file}, {}};
  // yaml-cpp would take a file with old Mac line ends for one comment.
  if (!text.contains('\n'))
    std::ranges::replace(text, '\r', '\n');
  return YAML::Load(text);
}

std::string yaml_text(const YAML::Node& value) {
  if (value.IsMap())
    throw YAML::Exception{value.Mark(), "expected a value or a list, not a map"};
  if (!value.IsSequence())
    return value.Scalar();
  std::string list;
  for (const auto& item : value)
    list.append(list.empty() ? "" : ",").append(item.as<std::string>());
  return list;
}

}  // namespace

std::optional<duration> parse_go_duration(std::string_view text) {
  static const std::map<std::string_view, duration> units{{"ns", 1ns}, {"us", 1us}, {"µs", 1us}, {"μs", 1us},
                                                          {"ms", 1ms}, {"s", 1s},   {"m", 1min}, {"h", 1h}};
  constexpr std::string_view digits = "0123456789.";
  constexpr double nanoseconds_max = 9e18;
  const auto is_negative = text.starts_with('-');
  text.remove_prefix(is_negative || text.starts_with('+') ? 1 : 0);
  if (text == "0")
    return duration{};
  double total = 0;
  do {
    const auto number = text.substr(0, text.find_first_not_of(digits));
    text.remove_prefix(number.size());
    const auto unit = units.find(text.substr(0, text.find_first_of(digits)));
    double count = 0;
    const auto [end, error] = std::from_chars(number.data(), number.data() + number.size(), count);
    if (unit == units.end() || error != std::errc{} || end != number.data() + number.size())
      return std::nullopt;
    text.remove_prefix(unit->first.size());
    total += is_negative ? 0 : count * static_cast<double>(unit->second.count());
  } while (!text.empty());
  return total < nanoseconds_max ? std::optional{duration{std::llround(total)}} : std::nullopt;
}

flag_values::flag_values(std::span<const std::string> arguments, std::span<const std::string> environment) {
  read_environment(environment);
  read_arguments(arguments);
  if (!has("config-file") || is_on("help") || is_on("version"))
    return;
  const auto path = text("config-file");
  std::vector<std::string> replaced;
  for (auto& [name, value] : std::exchange(values_, {}))
    if (name == "check-config" || name == "print-config" || name == "quorate-config")
      values_.emplace(name, std::move(value));
    else if (name != "config-file")
      replaced.push_back("--" + name);
  if (!replaced.empty())
    warnings_.push_back("--config-file replaces these flags or variables: " + listed(replaced));
  read_file(path);
}

void flag_values::set(const flag& known, const std::string& value) {
  if (value.empty())
    values_.erase(std::string{known.name});
  else
    values_[std::string{known.name}] = value;
}

void flag_values::read_environment(std::span<const std::string> environment) {
  constexpr std::string_view prefix = "ETCD_";
  std::vector<std::string> unknown;
  for (const auto& entry : environment) {
    const auto equals = entry.find('=');
    if (!entry.starts_with(prefix) || equals == std::string::npos)
      continue;
    auto name = lower_case(entry.substr(prefix.size(), equals - prefix.size()));
    std::ranges::replace(name, '_', '-');
    // Kubernetes sets ETCD_PORT and others for a service named etcd.
    if (const auto* known = find_setting(name))
      set(*known, entry.substr(equals + 1));
    else
      unknown.push_back(printable(entry.substr(0, equals)));
  }
  if (!unknown.empty())
    warnings_.push_back("these variables are not etcd's, and have no effect: " + listed(unknown));
}

void flag_values::read_arguments(std::span<const std::string> arguments) {
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const auto& argument = arguments[i];
    if (argument == "--" && i + 1 == arguments.size())
      break;
    if (!argument.starts_with('-'))
      throw bad_setting{
          "unexpected argument " + quorate::quoted(argument) +
          "; only etcd's server is provided, and a switch takes its value after = (see --help)"};
    const auto equals = argument.find('=');
    const auto name = argument.substr(0, equals).substr(argument.starts_with("--") ? 2 : 1);
    const auto* known = find_flag(name);
    if (known == nullptr)
      throw bad_setting{"unknown flag " + quorate::quoted("--" + name) + suggestion_for(name)};
    // An unset variable in a script must not swallow the next flag, or turn a switch off.
    if (equals == std::string::npos
            ? !known->is_switch() && (i + 1 == arguments.size() || arguments[i + 1].starts_with("--"))
            : known->is_switch() && equals + 1 == argument.size())
      throw bad_setting{"--" + name + " needs a value"};
    set(*known, equals != std::string::npos ? argument.substr(equals + 1)
                : known->is_switch()        ? "true"
                                            : arguments[++i]);
  }
}

void flag_values::read_file(const std::string& path) {
  constexpr std::uintmax_t file_bytes_max = 1U << 20;
  const auto source = "--config-file: " + printable(path) + ": ";
  if (std::error_code error; std::filesystem::file_size(path, error) > file_bytes_max)
    throw bad_setting{source + (error ? error.message() : "it is larger than 1 MiB")};
  const auto take = [&](const std::string& key, const YAML::Node& value) {
    const auto* known = flag_for_key(key);
    if (value.IsNull() || (value.IsScalar() && value.Scalar().empty()))
      return;
    if (is_unsafe_to_ignore(key))
      throw bad_setting{source + quorate::quoted(key) +
                        " is not supported; use the name of its flag as the key"};
    if (known == nullptr)
      return warnings_.push_back(source + "ignoring the unknown key " + quorate::quoted(key) +
                                 suggestion_for(key.substr(key.find('.') + 1)));
    auto given = known->handling == flag::treatment::ignored ? "given" : yaml_text(value);
    // Go writes a duration as nanoseconds.
    if (key.ends_with("notify-interval") && !given.empty() &&
        std::isdigit(static_cast<unsigned char>(given.back())) != 0)
      given += "ns";
    if (!has(known->name) || (known->is_switch() && text(known->name) == "false"))
      set(*known, given);
  };
  try {
    const auto file = load_yaml(path);
    if (!file.IsMap() && !file.IsNull())
      throw bad_setting{source + "expected lines of the form \"key: value\""};
    // Sections come first and win, because etcd reads the keys of TLS only there.
    const auto entries = entries_of(file);
    for (const auto& [section, keys] : entries)
      if (keys.IsMap())
        for (const auto& [key, value] : entries_of(keys))
          take(std::string{section}.append(".").append(key), value);
      else if (section.ends_with("-transport-security") && !keys.IsNull())
        throw YAML::Exception{keys.Mark(), section + " needs indented lines of the form \"key: value\""};
    for (const auto& [key, value] : entries)
      if (!value.IsMap() || find_setting(key) != nullptr)
        take(key, value);
  } catch (const YAML::BadFile&) {
    throw bad_setting{source + "it cannot be read"};
  } catch (const YAML::Exception& error) {
    throw bad_setting{source + "line " + std::to_string(error.mark.line + 1) + ": " + printable(error.msg)};
  }
}

std::string flag_values::text(std::string_view name) const {
  const auto* known = find_flag(name);
  ENSURE(known != nullptr, "a flag is read that the table lacks: " + std::string{name});
  const auto found = values_.find(name);
  return found != values_.end() ? found->second : std::string{known->fallback};
}

bad_setting flag_values::mistake(std::string_view name, const std::string& what) const {
  return bad_setting{"--" + std::string{name} + ": " + quorate::quoted(text(name)) + " " + what};
}

bool flag_values::is_on(std::string_view name) const {
  const auto value = spelling::folded(text(name));
  if (const auto parsed = spelling::parse_flag(value == "t" ? "true" : value == "f" ? "false" : value))
    return *parsed;
  if (bool parsed = false; YAML::convert<bool>::decode(YAML::Node{value}, parsed))
    return parsed;
  throw mistake(name, "is neither true nor false");
}

std::int64_t flag_values::number(std::string_view name, std::int64_t least, std::int64_t most) const {
  // Helm prints large numbers with an exponent, and Go allows 0x10 and 1_000.
  auto value = text(name);
  std::erase(value, '_');
  constexpr double exact_max = 9e15;
  char* end = nullptr;
  const auto parsed = std::strtod(value.c_str(), &end);
  if (value.empty() || *end != 0 || !std::isfinite(parsed) || std::trunc(parsed) != parsed)
    throw mistake(name, "is not a whole number");
  const auto whole = static_cast<std::int64_t>(std::clamp(parsed, -exact_max, exact_max));
  if (whole < least || whole > most)
    throw mistake(name,
                  whole < least ? "is below " + std::to_string(least) : "is above " + std::to_string(most));
  return whole;
}

std::size_t flag_values::choice(std::string_view name, const std::vector<std::string>& choices) const {
  for (std::size_t i = 0; i < choices.size(); ++i)
    if (spelling::same_name(text(name), choices[i]))
      return i;
  throw mistake(name, "is not one of " + listed(choices));
}

}  // namespace quorate::etcd_mode
