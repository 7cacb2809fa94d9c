// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/pages/kv_conditions.hpp"

#include "runtime/encoding/number.hpp"
#include "runtime/machines/kv/limits.hpp"

#include <algorithm>

namespace quorate::pages {

namespace {

static_assert(2 * kv_conditions::tags_max < kvs::txn_ops_max);

/// Returns the revision that a tag with its quotes names, or 0.
std::int64_t revision_of_tag(std::string_view tag) {
  if (tag.size() < 2)
    return 0;
  std::int64_t revision = 0;
  return encoding::parse_number(tag.substr(1, tag.size() - 2), revision) ? std::max<std::int64_t>(revision, 0)
                                                                         : 0;
}

/// Returns nothing if `text` is malformed or has too many tags.
std::optional<kv_conditions::tag_list> parse_tags(std::string_view text, bool weak_tags_match) {
  kv_conditions::tag_list out;
  out.any = text == "*";
  if (out.any)
    return out;
  const auto skip = [&text](std::string_view characters) {
    text.remove_prefix(std::min(text.find_first_not_of(characters), text.size()));
  };
  std::size_t count = 0;
  for (skip(", \t"); !text.empty(); skip(", \t")) {
    const auto weak = text.starts_with("W/");
    text.remove_prefix(weak ? 2 : 0);
    const auto close = text.find('"', 1);
    if (!text.starts_with('"') || close == text.npos || ++count > kv_conditions::tags_max)
      return std::nullopt;
    const auto revision = revision_of_tag(text.substr(0, close + 1));
    if (revision != 0 && (weak_tags_match || !weak))
      out.revisions.push_back(revision);
    text.remove_prefix(close + 1);
    skip(" \t");
    if (!text.empty() && !text.starts_with(','))
      return std::nullopt;
  }
  return count == 0 ? std::nullopt : std::optional{std::move(out)};
}

http_answer malformed_tags(std::string_view header) {
  return error_answer(http_error::bad_parameter, std::string{header} + " must be * or a list of at most " +
                                                     std::to_string(kv_conditions::tags_max) +
                                                     R"( ETags in quotes, such as "5".)");
}

bool has_tag(const kv_conditions::tag_list& tags, std::int64_t revision) {
  return tags.any || std::ranges::find(tags.revisions, revision) != tags.revisions.end();
}

void require_existence(kvs::msg::Txn& txn, std::string_view key, bool exists) {
  auto& compare = *txn.add_compare();
  compare.set_key(std::string{key});
  compare.set_target(kvs::msg::Compare::VERSION);
  compare.set_result(exists ? kvs::msg::Compare::GREATER : kvs::msg::Compare::EQUAL);
}

void require_revision(kvs::msg::Txn& txn, std::string_view key, kvs::msg::Compare::Result relation,
                      std::int64_t revision) {
  auto& compare = *txn.add_compare();
  compare.set_key(std::string{key});
  compare.set_target(kvs::msg::Compare::MOD);
  compare.set_result(relation);
  compare.set_mod_revision(revision);
}

}  // namespace

std::variant<kv_conditions, http_answer> kv_conditions::parse(const request_fields& fields) {
  kv_conditions out;
  if (!fields.if_match.empty()) {
    out.match_ = parse_tags(fields.if_match, false);
    if (!out.match_)
      return malformed_tags("If-Match");
  }
  if (!fields.if_none_match.empty()) {
    out.none_match_ = parse_tags(fields.if_none_match, true);
    if (!out.none_match_)
      return malformed_tags("If-None-Match");
  }
  return out;
}

kvs::msg::Txn kv_conditions::guard(std::string_view key, kvs::msg::Op change) const {
  using kvs::msg::Compare;
  kvs::msg::Txn txn;
  if (none_match_) {
    if (none_match_->any)
      require_existence(txn, key, false);
    for (const auto revision : none_match_->revisions)
      require_revision(txn, key, Compare::NOT_EQUAL, revision);
  }
  auto* place = txn.add_success();
  if (match_ && match_->any) {
    require_existence(txn, key, true);
  } else if (match_ && match_->revisions.size() == 1) {
    require_revision(txn, key, Compare::EQUAL, match_->revisions.front());
  } else if (match_) {
    // Comparisons are joined by AND, so "one of these" is the failure branch of "none of these".
    auto& none = *place->mutable_txn();
    for (const auto revision : match_->revisions)
      require_revision(none, key, Compare::NOT_EQUAL, revision);
    place = none.add_failure();
  }
  *place = std::move(change);
  return txn;
}

kvs::msg::OpAnswer* kv_conditions::result_in(kvs::msg::TxnAnswer& answer) {
  if (answer.responses_size() == 0)
    return nullptr;
  auto* first = answer.mutable_responses(0);
  return first->has_txn() ? result_in(*first->mutable_txn()) : first;
}

http_answer kv_conditions::apply_to_read(http_answer answer) const {
  if (answer.status != 200)
    return answer;
  const auto revision = revision_of_tag(answer.fields.find("ETag"));
  if (match_ && !has_tag(*match_, revision))
    return error_answer(http_error::precondition_failed, "The key's ETag is not among those in If-Match.");
  if (none_match_ && has_tag(*none_match_, revision))
    return {.status = 304, .body = {}, .fields = std::move(answer.fields)};
  return answer;
}

}  // namespace quorate::pages
