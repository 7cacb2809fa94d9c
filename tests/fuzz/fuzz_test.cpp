// SPDX-License-Identifier: BSD-3-Clause
// The fuzz targets without libFuzzer: over the corpus, and over a few thousand seeded changes of it.

#include "actors/prng.hpp"
#include "actors/shell/type_ids.hpp"
#include "protocols/registry.hpp"
#include "runtime/messages/shell/register_messages.hpp"
#include "runtime/transport/transport.hpp"
#include "runtime/transport/wire_type_ids.hpp"
#include "tests/fuzz/target.hpp"
#include "tests/source_dir.hpp"

#include <caf/binary_serializer.hpp>
#include <caf/byte_buffer.hpp>
#include <caf/detail/meta_object.hpp>
#include <caf/init_global_meta_objects.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>
#include <vector>

namespace added_protocol {

/// A message that counts how often it is deserialized.
struct ping {
  static inline int loads = 0;
  std::uint8_t value = 0;
};

template <class Inspector>
bool inspect(Inspector& f, ping& x) {
  ping::loads += Inspector::is_loading ? 1 : 0;
  return f.object(x).fields(f.field("value", x.value));
}

}  // namespace added_protocol

CAF_BEGIN_TYPE_ID_BLOCK(added_protocol, first_custom_type_id + 1'000)
CAF_ADD_TYPE_ID(added_protocol, (added_protocol::ping))
CAF_END_TYPE_ID_BLOCK(added_protocol)

namespace {

using namespace quorate;
namespace fs = std::filesystem;

constexpr int changes_per_target = 3'000;

struct seed_file {
  std::string name;
  std::string bytes;
};

std::vector<seed_file> corpus_of(std::string_view target) {
  std::vector<seed_file> out;
  for (const auto& entry :
       fs::directory_iterator{fs::path{quorate::testing::source_dir()} / "tests/fuzz/corpus" / target}) {
    std::ifstream in{entry.path(), std::ios::binary};
    out.push_back({entry.path().filename().string(), std::string{std::istreambuf_iterator<char>{in}, {}}});
  }
  std::ranges::sort(out, {}, &seed_file::name);
  return out;
}

/// What is wrong with what the target does; empty where nothing is.
std::string run(const fuzz::target& target, std::string_view bytes) {
  // A copy of its own size, so that a sanitizer sees a read behind the end.
  const std::vector<char> exact(bytes.begin(), bytes.end());
  try {
    target.run({exact.data(), exact.size()});
  } catch (const std::exception& e) {
    return e.what();
  }
  return {};
}

std::string changed(std::string bytes, const std::string& other, prng& random) {
  for (auto steps = 1 + random.below(4); steps > 0; --steps) {
    const auto at = static_cast<std::size_t>(random.below(bytes.size() + 1));
    switch (random.below(6)) {
    case 0:
      if (at < bytes.size())
        bytes[at] = static_cast<char>(bytes[at] ^ (1 << random.below(8)));
      break;
    case 1:
      if (at < bytes.size())
        bytes[at] = static_cast<char>(random.below(256));
      break;
    case 2:
      bytes.resize(at);
      break;
    case 3:
      bytes.erase(at, static_cast<std::size_t>(random.below(8)));
      break;
    case 4:
      bytes.insert(at, static_cast<std::size_t>(1 + random.below(8)), static_cast<char>(random.below(256)));
      break;
    default:
      bytes = bytes.substr(0, at) + other.substr(std::min(other.size(), at));
    }
  }
  return bytes;
}

/// An input of the target `messages`.
std::string message_input(std::uint16_t id, const std::string& body) {
  return std::string{static_cast<char>(id >> 8), static_cast<char>(id & 0xff)} + body;
}

TEST_CASE("every fuzz target holds for its corpus and for seeded changes of it") {
  for (const auto& target : fuzz::targets()) {
    INFO("target " << std::string{target.name});
    const auto corpus = corpus_of(target.name);
    REQUIRE_FALSE(corpus.empty());
    for (const auto& file : corpus) {
      INFO("tests/fuzz/corpus/" << std::string{target.name} << "/" << file.name);
      CHECK(run(target, file.bytes) == "");
    }
    prng random{42};
    for (int i = 0; i < changes_per_target; ++i) {
      const auto& base = corpus[static_cast<std::size_t>(random.below(corpus.size()))].bytes;
      const auto& other = corpus[static_cast<std::size_t>(random.below(corpus.size()))].bytes;
      INFO("change " << i);
      REQUIRE(run(target, changed(base, other, random)) == "");
    }
  }
}

TEST_CASE("every message that CAF could read from a connection is fuzzed") {
  register_messages();
  transport::register_messages();
  const auto fuzzed = fuzz::fuzzed_message_ids();
  std::size_t found = 0;
  for (auto id = first_internal_type_id; id < first_internal_type_id + internal_type_id_count; ++id) {
    const auto* meta = caf::detail::global_meta_object(id);
    if (meta == nullptr)
      continue;
    // What may not leave the process cannot be written.
    const auto place = std::make_unique<std::byte[]>(meta->padded_size + alignof(std::max_align_t));
    meta->default_construct(place.get());
    caf::byte_buffer bytes;
    caf::binary_serializer sink{nullptr, bytes};
    const auto goes_over_the_wire = meta->save_binary(sink, place.get());
    meta->destroy(place.get());
    if (!goes_over_the_wire)
      continue;
    ++found;
    CHECK_MESSAGE(std::ranges::find(fuzzed, exchanged_type_id(id)) != fuzzed.end(),
                  std::string(meta->type_name.begin(), meta->type_name.end()));
  }
  CHECK(found > 50);
  for (const auto& protocol : all_protocols()) {
    CHECK(!protocol.wire_messages.empty());
    for (const auto* type : protocol.wire_messages)
      CHECK(!type->name.empty());
  }
}

TEST_CASE("every message type is tried with the whole corpus") {
  const auto& target = *fuzz::find_target("messages");
  const auto corpus = corpus_of(target.name);
  // Zeros are a valid encoding of most messages.
  const std::string zeros(64, '\0');
  prng random{42};
  for (const auto id : fuzz::fuzzed_message_ids())
    for (const auto& file : corpus) {
      INFO("type ID " << id << ", tests/fuzz/corpus/messages/" << file.name);
      const auto body = file.bytes.substr(std::min<std::size_t>(2, file.bytes.size()));
      CHECK(run(target, message_input(id, body)) == "");
      for (int i = 0; i < 10; ++i)
        CHECK(run(target, message_input(id, changed(zeros, body, random))) == "");
    }
}

TEST_CASE("the messages of a newly registered protocol are fuzzed") {
  constexpr auto id = caf::type_id_v<added_protocol::ping>;
  CHECK(std::ranges::count(fuzz::fuzzed_message_ids(), id) == 0);
  auto added = all_protocols().front();
  added.name = "added";
  added.register_messages = [] { caf::init_global_meta_objects<caf::id_block::added_protocol>(); };
  REQUIRE_FALSE(add_protocol(std::move(added)));
  CHECK(std::ranges::count(fuzz::fuzzed_message_ids(), id) == 1);
  CHECK(run(*fuzz::find_target("messages"), message_input(id, "x")) == "");
  CHECK(added_protocol::ping::loads == 2);
}

TEST_CASE("a target that does not hold is seen") {
  const fuzz::target bad{"bad", [](std::string_view bytes) { fuzz::expect(bytes.empty(), "no bytes"); }};
  CHECK(run(bad, "") == "");
  CHECK(run(bad, "x") == "no bytes");
}

}  // namespace
