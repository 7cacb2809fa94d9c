// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/node_program.hpp"

#include "actors/handler_guard.hpp"
#include "actors/hash.hpp"
#include "actors/machine_extensions.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/machines/plain_map.hpp"
#include "runtime/messages/handler_lines.hpp"

#include <fcntl.h>
#include <link.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <system_error>
#include <typeinfo>

namespace quorate {

namespace {

using segment_header = ElfW(Phdr);

std::string_view loaded_bytes(const dl_phdr_info& object, const segment_header& segment) {
  // NOLINTNEXTLINE(performance-no-int-to-ptr): the loader gives addresses as numbers
  return {reinterpret_cast<const char*>(object.dlpi_addr + segment.p_vaddr), segment.p_memsz};
}

/// Empty if these ELF notes have none.
std::string_view build_id_in(std::string_view notes, std::size_t alignment) {
  const auto padded = [alignment](std::size_t size) {
    return (size + alignment - 1) / alignment * alignment;
  };
  for (ElfW(Nhdr) head{}; notes.size() >= sizeof head;) {
    std::memcpy(&head, notes.data(), sizeof head);
    const auto content_at = std::min(padded(sizeof head + head.n_namesz), notes.size());
    if (head.n_type == NT_GNU_BUILD_ID && notes.substr(sizeof head).starts_with("GNU"))
      return notes.substr(content_at, head.n_descsz);
    notes.remove_prefix(std::min(padded(content_at + head.n_descsz), notes.size()));
  }
  return {};
}

/// AddressSanitizer would report the guard zones that it puts between constants. `volatile` keeps this from becoming a checked memcpy.
[[gnu::no_sanitize_address]] void copy_unchecked(const volatile char* from, std::size_t size, char* to) {
  for (std::size_t i = 0; i < size; ++i)
    to[i] = from[i];
}

std::uint64_t hash_segment(std::uint64_t hash, std::string_view segment) {
  std::array<char, 4'096> chunk{};
  while (!segment.empty()) {
    const auto size = std::min(segment.size(), chunk.size());
    copy_unchecked(segment.data(), size, chunk.data());
    hash = hash_in_lanes(hash, {chunk.data(), size});
    segment.remove_prefix(size);
  }
  return hash;
}

std::uint64_t id_of_object(const dl_phdr_info& object) {
  const std::span segments{object.dlpi_phdr, object.dlpi_phnum};
  for (const auto& one : segments)
    if (one.p_type == PT_NOTE)
      if (const auto id = build_id_in(loaded_bytes(object, one), one.p_align == 8 ? 8 : 4); !id.empty())
        return hash_bytes(0, id);
  // Constants change results too. Writable segments hold addresses, which differ between processes.
  std::uint64_t hash = 0;
  for (const auto& one : segments)
    if (one.p_type == PT_LOAD && (one.p_flags & (PF_R | PF_W)) == PF_R)
      hash = hash_segment(hash, loaded_bytes(object, one));
  return hash;
}

/// Of the executable, and of the shared objects that contain one of these addresses.
std::uint64_t id_of_objects(const std::vector<const void*>& addresses) {
  struct search {
    const std::vector<const void*>* addresses;
    std::optional<std::uint64_t> sum;
  } found{&addresses, std::nullopt};
  const auto add_object = [](dl_phdr_info* object, std::size_t, void* data) {
    auto& [wanted, sum] = *static_cast<search*>(data);
    const auto has_handler = [object, wanted = wanted](const segment_header& segment) {
      return segment.p_type == PT_LOAD && std::ranges::any_of(*wanted, [&](const void* address) {
               return reinterpret_cast<std::uintptr_t>(address) - object->dlpi_addr - segment.p_vaddr <
                      segment.p_memsz;
             });
    };
    // The executable comes first. A sum does not depend on the order of loading.
    if (!sum || std::ranges::any_of(std::span{object->dlpi_phdr, object->dlpi_phnum}, has_handler))
      sum = sum.value_or(0) + id_of_object(*object);
    return 0;
  };
  ::dl_iterate_phdr(add_object, &found);
  return found.sum.value_or(0);
}

/// Addresses of type information in the objects that hold the node's user code. Empty if it has none.
std::vector<const void*> user_code_of(const node_setup& node) {
  std::vector<const void*> addresses;
  const auto add = [&addresses](const machine_factory& make) {
    const auto made = make();
    const auto& machine = *made;
    // node_runtime offers the plain map, which is written like a user's machine.
    if (machine_extensions::of(machine).is_built_in() || typeid(machine) == typeid(plain_map))
      return;
    addresses.push_back(&typeid(machine));
    for (const auto& actor : actors_of(machine))
      for (const auto& handler : actor.handlers)
        addresses.insert(addresses.end(), {&handler.run.target_type(), handler.message_type});
  };
  add(node.make_machine);
  for (const auto& [name, make] : node.shards.machines)
    add(make);
  return addresses;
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

program_settings program_of_node(const cluster_spec& spec, const node_setup& node,
                                 const std::filesystem::path& data_dir, node_logger& log) {
  const auto user_code = user_code_of(node);
  const auto build = id_of_objects(user_code);
  const auto id =
      hash_bytes(spec.program_id.empty() ? build : hash_bytes(0, spec.program_id), spec.program_settings);
  program_settings program{id | 1U, spec.confirm_results, spec.timeouts.handler};
  if (user_code.empty())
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
              describe_call(call.actor, call.message, {}) +
                  " has crashed or hung this node, and is not run here again" + key_note(call.key));
  return program;
}

}  // namespace quorate
