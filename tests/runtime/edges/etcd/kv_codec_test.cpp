// SPDX-License-Identifier: BSD-3-Clause
// Compares the in-place translation of KV messages with what Protobuf's generated code reads and writes.
#include "runtime/etcd/api/kv_codec.hpp"

#include "actors/prng.hpp"
#include "runtime/etcd/api/etcd.pb.h"
#include "runtime/machines/kv/kv.pb.h"
#include "runtime/machines/kv/limits.hpp"

#include <doctest/doctest.h>

namespace quorate::etcd::kv_codec_test {

namespace {

/// With `extras`, it uses the store's own fields at every depth.
kvs::msg::Txn sample_txn(bool extras) {
  kvs::msg::Txn txn;
  auto& compare = *txn.add_compare();
  compare.set_key("a");
  compare.set_range_end("b");
  compare.set_lease(-7);
  auto& put = *txn.add_failure()->mutable_txn()->add_success()->mutable_put();
  put.set_key("k");
  put.set_value(std::string(20'000, 'v'));
  auto& range = *txn.add_success()->mutable_range();
  range.set_key("r");
  range.set_max_create_revision(9);
  auto& deletion = *txn.add_success()->mutable_delete_range();
  deletion.set_prev_kv(true);
  if (extras) {
    deletion.set_parts(kvs::msg::DeleteRange::NEXT);
    put.set_ttl_ms(5);
    put.set_content_type("text/plain");
    range.set_no_count(true);
  }
  return txn;
}

}  // namespace

TEST_CASE("a request keeps etcd's fields and loses the store's own") {
  std::string copy;
  const auto summary = append_request(copy, kv_message::txn, sample_txn(true).SerializeAsString());
  CHECK(copy == sample_txn(false).SerializeAsString());
  CHECK_FALSE(summary.malformed);
  CHECK(summary.writes == 2);
  CHECK(summary.ranges == 1);
  CHECK_FALSE(summary.is_serializable());
}

TEST_CASE("nesting is limited as in the store") {
  for (const auto depth : {kvs::txn_depth_max, kvs::txn_depth_max + 1}) {
    kvs::msg::Txn txn;
    auto* innermost = &txn;
    for (int i = 1; i < depth; ++i)
      innermost = innermost->add_success()->mutable_txn();
    std::string copy;
    CHECK(append_request(copy, kv_message::txn, txn.SerializeAsString()).too_deep ==
          (depth > kvs::txn_depth_max));
  }
}

TEST_CASE("a damaged request is malformed, or the store can read it and finds none of its own fields") {
  auto txn = sample_txn(true);
  txn.mutable_failure(0)->mutable_txn()->mutable_success(0)->mutable_put()->set_value("v");
  const auto original = txn.SerializeAsString();
  prng random{1};
  int readable = 0;
  for (int round = 0; round < 5'000; ++round) {
    auto damaged = original;
    damaged[random.next() % damaged.size()] = static_cast<char>(random.next());
    std::string copy;
    if (append_request(copy, kv_message::txn, damaged).malformed || !txn.ParseFromString(copy))
      continue;
    ++readable;
    for (const auto& op : txn.success())
      REQUIRE_FALSE(op.range().no_count());
    for (const auto& op : txn.failure())
      for (const auto& nested : op.txn().success())
        REQUIRE(nested.put().ttl_ms() == 0);
  }
  CHECK(readable > 500);
}

TEST_CASE("an answer becomes the response that etcd would send") {
  kvs::msg::KeyValue stored;
  stored.set_key("k");
  stored.set_value(std::string(300, 'v'));
  stored.set_lease(-1);
  pb::KeyValue shown;
  REQUIRE(shown.ParseFromString(stored.SerializeAsString()));
  stored.set_ttl_ms(5);

  kvs::msg::TxnAnswer answer;
  answer.set_succeeded(true);
  answer.set_revision(7);
  for (int i = 0; i < 4; ++i)
    answer.add_responses()->set_revision(7);
  auto& range = *answer.mutable_responses(0)->mutable_range();
  *range.add_entries() = stored;
  range.set_more(true);
  range.set_count(2);
  range.set_moment(6);
  answer.mutable_responses(1)->mutable_put()->set_version(2);
  *answer.mutable_responses(1)->mutable_put()->mutable_previous() = stored;
  answer.mutable_responses(2)->mutable_delete_range()->set_deleted(1);
  *answer.mutable_responses(2)->mutable_delete_range()->add_previous() = stored;
  answer.mutable_responses(3)->mutable_txn();

  pb::TxnResponse expected;
  expected.set_succeeded(true);
  auto& read = *expected.add_responses()->mutable_response_range();
  *read.add_kvs() = shown;
  read.set_more(true);
  read.set_count(2);
  auto& put = *expected.add_responses()->mutable_response_put();
  *put.mutable_prev_kv() = shown;
  auto& deletion = *expected.add_responses()->mutable_response_delete_range();
  deletion.set_deleted(1);
  *deletion.add_prev_kvs() = shown;
  for (auto* header : {read.mutable_header(), put.mutable_header(), deletion.mutable_header()})
    header->set_revision(7);
  expected.add_responses()->mutable_response_txn()->mutable_header();

  std::string response;
  append_txn_response(response, answer.SerializeAsString());
  CHECK(response == expected.SerializeAsString());
}

}  // namespace quorate::etcd::kv_codec_test
