#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Usage: wrong_types.sh COMPILER_FLAG...
# Each common mistake in a message type or an actor's class must give one error, which names the remedy.
set -euo pipefail

output=$(LC_ALL=C "${CXX:-c++}" -std=c++23 -fsyntax-only "$@" -x c++ - 2>&1 <<'END'
#include <quorate/messages.hpp>
#include <quorate/workflow.hpp>
struct Omits {
  std::string page;
  std::optional<int> amount;
  QUORATE_FIELDS(Omits, page)
};
struct HasSet {
  std::vector<std::unordered_set<int>> tags;
  QUORATE_FIELDS(HasSet, tags)
};
enum class colour { red };
struct HasEnum {
  std::optional<colour> paint;
  QUORATE_FIELDS(HasEnum, paint)
};
struct Base {
  std::string id;
  QUORATE_FIELDS(Base, id)
};
struct OmitsBase : Base {
  int more = 0;
  QUORATE_FIELDS(OmitsBase, more)
};
struct InheritsList : Base {
  int more = 0;
};
struct AddsNothing : Base {};
struct Constructed {
  Constructed() {}
  int number = 0;
  QUORATE_FIELDS(Constructed, number)
};
template <class... Types>
auto bytes = (quorate::encode_value(Types{}) + ...);
auto all = bytes<Omits, HasSet, HasEnum, std::map<int, std::unordered_set<std::string>>, OmitsBase, InheritsList,
                 AddsNothing, Constructed>;

struct Unlisted {
  std::string id;
};
QUORATE_MESSAGES(Base, Unlisted)
struct handles_both {
  void on(const Base&, quorate::state&) const {}
  void on(const Unlisted&, quorate::state&) const {}
};
class hides_keyspace : public handles_both {
  static constexpr std::string_view keyspace = "k";
};
struct mistypes_version : handles_both {
  static constexpr std::string_view version = "2";
};
struct misnames_value {
  using stored = quorate::stored_types<quorate::stored_value<"total", int>>;
  void on(const Base&, quorate::state& state) const { stored::get<"totl">(state); }
};
struct waits {
  static std::string key(const Base& base) { return base.id; }
  void run(const Base&, quorate::flow_of<waits>& flow) const { flow.receive<Base>(); }
};
std::vector<quorate::replicated_actor> actors{
    quorate::replicate<handles_both>("a"), quorate::replicate<hides_keyspace>("b"),
    quorate::replicate<mistypes_version>("c"), quorate::replicate<misnames_value>("d"),
    quorate::make_workflow<waits>("e")};
END
) || true
# shellcheck disable=SC2016 # the backquotes are text
expected=('omits a member' 'omits a member' 'use std::set' 'use std::set' 'write QUORATE_ENUM' 'only the QUORATE_FIELDS of its base'
  'cannot check a struct' 'write QUORATE_FIELDS' '`keyspace` must be' '`version` must be' 'no map or value of this name' 'list this signal')
errors=$(grep 'error:' <<<"$output" | grep -oF -f <(printf '%s\n' "${expected[@]}") | sort) || true
if [[ $errors != "$(printf '%s\n' "${expected[@]}" | sort)" ]] || (($(grep -c 'error:' <<<"$output") != ${#expected[@]})); then
  echo "the diagnostics for wrong types are missing or unclear:"
  echo "$output"
  exit 1
fi
