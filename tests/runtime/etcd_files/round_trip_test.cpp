// SPDX-License-Identifier: BSD-3-Clause
#include "tests/runtime/etcd_files/memory_files.hpp"
#include "tests/runtime/machines/kv/applied_store.hpp"
#include "tests/runtime/machines/kv/command_generator.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::etcd_round_trip_test {

using namespace etcd_files;

std::string export_store(const applied_store& source) {
  store_batch rows;
  source.scan("", "\xff", [&](std::string_view key, std::string_view value) {
    rows.put(store_location{}.prefix().append(key), std::string{value});
    return true;
  });
  memory_store state;
  REQUIRE(!state.write(rows, log_index{1}));
  return exported_file(state);
}

void import_store(std::string_view file, applied_store& target, std::size_t batch_bytes) {
  memory_store state;
  import_file(file, state, {.batch_bytes = batch_bytes});
  store_batch rows;
  store_location{}.rows_in(state)->scan("", "\xff", [&](std::string_view key, std::string_view value) {
    rows.put(std::string{key}, std::string{value});
    return true;
  });
  target.write(rows);
}

/// All keys at a revision, or the error.
std::string listed_at(const applied_store& source, std::int64_t revision) {
  msg::Query query;
  query.mutable_range()->set_key(std::string(1, '\0'));
  query.mutable_range()->set_range_end(std::string(1, '\0'));
  query.mutable_range()->set_revision(revision);
  const auto answer = source.machine.query(query.SerializeAsString(), source);
  if (answer.code != errc::ok)
    return answer.body;
  msg::RangeAnswer range;
  REQUIRE(range.ParseFromString(answer.body));
  return range.ShortDebugString();
}

TEST_CASE("etcd files: a random store is the same at every revision after export and import, and after more "
          "commands") {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    dumb_store model;
    command_generator generator{seed, model, seed % 2 == 0 ? 256U : 5'000U};
    applied_store source;
    for (std::uint64_t i = 0; i < 4 * (seed - 1); ++i) {
      source.execute(generator.command());
      model.revision = static_cast<std::int64_t>(kvs::head_of(source).revision);
    }
    applied_store copy;
    import_store(export_store(source), copy, seed % 3 == 0 ? 1 : 20'000);
    for (int round = 0; round < 2; ++round) {
      REQUIRE(kvs::head_of(copy).live_bytes == kvs::head_of(source).live_bytes);
      for (std::int64_t revision = 0; revision <= model.revision + 30; ++revision)
        REQUIRE(listed_at(copy, revision) == listed_at(source, revision));
      for (int i = 0; i < 30; ++i) {
        const auto command = generator.command();
        REQUIRE(copy.execute(command).code == source.execute(command).code);
      }
    }
  }
}

TEST_CASE("etcd files: a database with a gap in its history or an oversized key is refused") {
  const auto import_put = [](const std::string& key, std::uint32_t revision) {
    msg::KeyValue pair;
    pair.set_key(key);
    pair.set_version(1);
    pair.set_create_revision(revision);
    pair.set_mod_revision(revision);
    const auto fill = [&](bolt_writer& out) {
      out.add(revision_key({revision, 0}), pair.SerializeAsString());
      out.end_bucket(buckets::key);
      out.end_bucket(buckets::meta);
    };
    std::string file;
    bolt_writer::write(fill, [&](std::string_view bytes) { file += bytes; });
    memory_store state;
    return import_file(file, state);
  };
  CHECK(import_put("a", 2).digest == import_put("a", 2).digest);
  CHECK(import_put("a", 2).digest != import_put("b", 2).digest);
  CHECK_THROWS_WITH(import_put("a", 3), "the file is damaged: revision 2 is missing");
  CHECK(import_put(std::string(kvs::key_bytes_max, 'k'), 2).keys == 1);
  CHECK_THROWS_AS(import_put(std::string(kvs::key_bytes_max + 1, 'k'), 2), bad_file);
}

}  // namespace quorate::testing::etcd_round_trip_test
