// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/build_id.hpp"

#include "actors/hash.hpp"

#include <link.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <fstream>
#include <ranges>
#include <set>
#include <vector>

namespace quorate {

namespace {

using segment_header = ElfW(Phdr);

std::string_view loaded_bytes(std::uintptr_t base, const segment_header& segment) {
  // NOLINTNEXTLINE(performance-no-int-to-ptr): the loader gives addresses as numbers
  return {reinterpret_cast<const char*>(base + segment.p_vaddr), segment.p_memsz};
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

/// Beginnings of the names of Quorate's direct dependencies, and of what the kernel, the C library and the sanitizers load.
constexpr std::array<std::string_view, 30> system_libraries{
    "linux-",       "ld-",         "libc.",        "libm.",         "libstdc++.",   "libgcc_s.",
    "libatomic.",   "libpthread.", "libdl.",       "librt.",        "libnss_",      "libasan.",
    "libubsan.",    "libtsan.",    "libssl.",      "libcrypto.",    "libcrypt.",    "libsodium.",
    "libprotobuf.", "libabsl_",    "librocksdb.",  "libspdlog.",    "libfmt.",      "libjemalloc.",
    "libnghttp2.",  "libwslay.",   "libyaml-cpp.", "liburiparser.", "libsimdjson.", "libprometheus-cpp-"};

struct loaded_object {
  std::string path;  ///< empty for the executable
  std::uintptr_t base = 0;
  std::span<const segment_header> segments;
};

std::string_view file_name_in(std::string_view path) {
  return path.substr(path.rfind('/') + 1);
}

std::vector<std::string> libraries_needed_by(const loaded_object& object) {
  const auto segment = std::ranges::find(object.segments, PT_DYNAMIC, &segment_header::p_type);
  if (segment == object.segments.end())
    return {};
  const std::span entries{reinterpret_cast<const ElfW(Dyn)*>(loaded_bytes(object.base, *segment).data()),
                          segment->p_memsz / sizeof(ElfW(Dyn))};
  std::uintptr_t names = 0;
  // The loader has relocated this address, unless the segment is read-only.
  for (const auto& entry : entries)
    if (entry.d_tag == DT_STRTAB)
      names = entry.d_un.d_ptr + (entry.d_un.d_ptr < object.base ? object.base : 0);
  std::vector<std::string> needed;
  for (const auto& entry : entries)
    if (entry.d_tag == DT_NEEDED)
      // NOLINTNEXTLINE(performance-no-int-to-ptr): the loader gives addresses as numbers
      needed.emplace_back(reinterpret_cast<const char*>(names + entry.d_un.d_val));
  return needed;
}

bool is_system_library(const std::string& path) {
  const auto name = file_name_in(path);
  const auto* preloaded = std::getenv("LD_PRELOAD");
  return std::ranges::any_of(system_libraries,
                             [name](std::string_view one) { return name.starts_with(one); }) ||
         path.contains("/gconv/") || path.contains("/ossl-modules/") || path.contains("/engines-") ||
         (!name.empty() && preloaded != nullptr && std::string_view{preloaded}.contains(name));
}

std::uint64_t id_of_object(const loaded_object& object) {
  for (const auto& one : object.segments)
    if (one.p_type == PT_NOTE)
      if (const auto id = build_id_in(loaded_bytes(object.base, one), one.p_align == 8 ? 8 : 4); !id.empty())
        return hash_bytes(0, id);
  // From the file, because the memory of writable segments has addresses, which differ between processes.
  std::ifstream file{object.path.empty() ? "/proc/self/exe" : object.path, std::ios::binary};
  std::uint64_t hash = 0;
  std::string chunk(std::size_t{1} << 16, '\0');
  for (const auto& one : object.segments) {
    file.seekg(static_cast<std::streamoff>(one.p_offset));
    for (auto left = one.p_type == PT_LOAD ? one.p_filesz : 0; left > 0;
         left -= std::min(left, chunk.size())) {
      file.read(chunk.data(), static_cast<std::streamsize>(std::min(left, chunk.size())));
      hash = hash_in_lanes(hash, {chunk.data(), static_cast<std::size_t>(file.gcount())});
    }
  }
  return hash;
}

std::uint64_t compute_build_id() {
  std::vector<loaded_object> objects;
  ::dl_iterate_phdr(
      [](dl_phdr_info* one, std::size_t, void* all) {
        static_cast<decltype(objects)*>(all)->push_back(
            {one->dlpi_name, one->dlpi_addr, {one->dlpi_phdr, one->dlpi_phnum}});
        return 0;
      },
      &objects);
  // What a library of the system needs is one too.
  std::set<std::string, std::less<>> needed_by_system;
  const auto is_of_system = [&](const loaded_object& one) {
    return is_system_library(one.path) || needed_by_system.contains(file_name_in(one.path));
  };
  for (auto next = objects.begin(); (next = std::ranges::find_if(objects, is_of_system)) != objects.end();) {
    needed_by_system.insert_range(libraries_needed_by(*next));
    objects.erase(next);
  }
  // A sum does not depend on the order of loading.
  return std::ranges::fold_left(objects | std::views::transform(id_of_object), std::uint64_t{0}, std::plus{});
}

}  // namespace

std::uint64_t build_id() {
  static const auto id = compute_build_id();
  return id;
}

}  // namespace quorate
