// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/node_program.hpp"

#include "actors/handler_guard.hpp"
#include "actors/hash.hpp"
#include "actors/machine_extensions.hpp"
#include "runtime/machines/plain_map.hpp"
#include "runtime/messages/handler_lines.hpp"
#include "runtime/server/build_id.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <ranges>
#include <system_error>
#include <typeinfo>

namespace quorate {

namespace {

bool has_user_code(const node_setup& node) {
  const auto is_users = [](const machine_factory& make) {
    const auto made = make();
    const auto& machine = *made;
    // node_runtime offers the plain map, which is written like a user's machine.
    return !machine_extensions::of(machine).is_built_in() && typeid(machine) != typeid(plain_map);
  };
  return is_users(node.make_machine) ||
         std::ranges::any_of(node.shards.machines | std::views::values, is_users);
}

std::variant<std::shared_ptr<crash_notes::word[]>, std::error_code>
map_notes(const std::filesystem::path& path) {
  constexpr auto bytes = crash_notes::word_count * sizeof(crash_notes::word);
  const auto file = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
  // Allocated in advance, because a write to a hole on a full disk would raise SIGBUS.
  auto error = file < 0 ? errno : ::posix_fallocate(file, 0, bytes);
  auto* memory =
      error == 0 ? ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0) : MAP_FAILED;
  error = error == 0 && memory == MAP_FAILED ? errno : error;
  if (file >= 0)
    ::close(file);
  if (error != 0)
    return std::error_code{error, std::generic_category()};
  return std::shared_ptr<crash_notes::word[]>{static_cast<crash_notes::word*>(memory),
                                              [](crash_notes::word* words) { ::munmap(words, bytes); }};
}

}  // namespace

program_settings program_of_node(const cluster_spec& spec, const node_setup& node, bool has_pools,
                                 const std::filesystem::path& data_dir, node_logger& log) {
  const auto build = build_id();
  const auto id =
      hash_bytes(spec.program_id.empty() ? build : hash_bytes(0, spec.program_id), spec.program_settings);
  program_settings program{id | 1U, spec.confirm_results, spec.timeouts.handler};
  if (!has_pools && !has_user_code(node))
    return program;
  const auto path = data_dir / "handler-notes";
  auto memory = map_notes(path);
  if (const auto* error = std::get_if<std::error_code>(&memory)) {
    log.write(severity::warning, "node",
              path.string() + " cannot be used: " + error->message() +
                  "; until a restart with that file, a command that crashes this node is not refused");
    return program;
  }
  // A new build under the same configured ID may have the fix as well.
  program.crashes = std::make_shared<crash_notes>(std::get<0>(std::move(memory)), program.id ^ build);
  for (const auto& call : program.crashes->crashes())
    log.write(severity::warning, "node",
              describe_call(call.actor, call.message, {}) + " has crashed or hung this node" +
                  key_note(call.key));
  return program;
}

}  // namespace quorate
