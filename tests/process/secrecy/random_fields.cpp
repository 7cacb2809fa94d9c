// SPDX-License-Identifier: BSD-3-Clause
#include "tests/process/secrecy/random_fields.hpp"

#include "runtime/machines/kv/kv.pb.h"

#include <set>
#include <vector>

namespace quorate::testing::secrecy {

namespace {

using namespace std::string_view_literals;
using google::protobuf::FieldDescriptor;

constexpr int nesting_max = 6;

// "?" stands for the tag. The user reads and writes shop/, reads pub/ and writes drop/.
constexpr std::array own_key_pool{"shop/"sv,   "shop/"sv,   "shop/?"sv,  "shop/?"sv,
                                  "shop/?x"sv, "shop/?x"sv, "shop/?y"sv, "shop/?y"sv,
                                  "shop/?z"sv, "pub/?x"sv,  "drop/?x"sv, "drop/?x"sv};
constexpr std::array own_end_pool{"shop0"sv,   "shop0"sv,   "shop0"sv, "shop0"sv, "shop/?~"sv,
                                  "shop/?~"sv, "shop/?y"sv, "pub0"sv,  "drop0"sv};
constexpr std::array foreign_key_pool{"hr/?x"sv, "hr/?x"sv, "hr/?y"sv, "hr/?y"sv,   "shop.?x"sv, "shop0?x"sv,
                                      "shop"sv,  "shop0"sv, "hr/?"sv,  "drop/?x"sv, "\0"sv,      ""sv};
constexpr std::array foreign_end_pool{"\0"sv, "shop0\0"sv, "shop1"sv, "hr0"sv, "hr/?~"sv, "z"sv};

bool name_has(const FieldDescriptor& f, std::string_view part) {
  return f.lowercase_name().find(part) != std::string::npos;
}

bool names_lease(const FieldDescriptor& f) {
  return name_has(f, "lease") || f.lowercase_name() == "id" || f.lowercase_name() == "ids";
}

/// Messages with more fields are chosen more often.
std::uint64_t weight_of(const FieldDescriptor& f) {
  if (needs_all_keys(f))
    return 1;
  std::uint64_t weight = 2;
  for (int i = 0; f.message_type() != nullptr && i < f.message_type()->field_count(); ++i)
    weight += f.message_type()->field(i)->is_repeated() ? 3 : 1;
  return weight;
}

}  // namespace

bool needs_all_keys(const FieldDescriptor& field) {
  static const std::set<std::string> kinds{
      "quorate.kvs.msg.Command.compact",      "quorate.kvs.msg.Command.advance",
      "quorate.kvs.msg.Command.keep_history", "quorate.kvs.msg.Command.import_step",
      "quorate.kvs.msg.Query.hash",           "quorate.kvs.msg.Query.import_query"};
  return kinds.contains(std::string{field.full_name()});
}

void random_fields::begin_request() {
  drawn_leases_.clear();
  tag_ = chance(50) ? "{a}" : "{b}";
  foreign_percent_ = one_of(std::array{0.0, 0.0, 15.0, 50.0});
  set_percent_ = one_of(std::array{5.0, 15.0, 40.0});
}

std::string random_fields::tagged(std::span<const std::string_view> pool) {
  std::string text{one_of(pool)};
  if (const auto at = text.find('?'); at != std::string::npos)
    text.replace(at, 1, tag_);
  return text;
}

std::string random_fields::key(double foreign_percent) {
  return chance(foreign_percent) ? tagged(foreign_key_pool) : tagged(own_key_pool);
}

std::string random_fields::range_end() {
  return chance(foreign_percent_) ? tagged(foreign_end_pool) : tagged(own_end_pool);
}

std::string random_fields::value() {
  // The store keeps long values in rows of their own.
  const std::size_t length = chance(15) ? 300 : 1;
  std::string digits(length, static_cast<char>('1' + below(9)));
  return digits;
}

std::int64_t random_fields::lease() {
  return *drawn_leases_.insert(chance(10) ? one_sided_lease : lease_to_grant()).first;
}

std::int64_t random_fields::lease_to_grant() {
  if (chance(55))
    return one_of(own_leases);
  return chance(50) ? one_of(others_leases) : one_of(unowned_leases);
}

std::int64_t random_fields::revision() {
  if (chance(6))
    return chance(50) ? -1 : 1'000'000;
  // Shards have few revisions.
  return static_cast<std::int64_t>(1 + below(chance(25) ? 8 : static_cast<std::uint64_t>(newest_revision_)));
}

std::int64_t random_fields::number_for(const field& f) {
  if (name_has(f, "ttl"))
    return chance(5) ? -1 : long_ttl + static_cast<std::int64_t>(below(3));
  if (names_lease(f))
    return f.containing_type()->name().starts_with("LeaseGrant") ? lease_to_grant() : lease();
  if (name_has(f, "revision"))
    return revision();
  if (chance(20))
    return chance(50) ? lease() : revision();
  return one_of(std::array<std::int64_t, 7>{1, 1, 2, 3, 100, 1'000, -1});
}

std::string random_fields::text_for(const field& f, int depth) {
  const auto serialized = [&](auto message) {
    fill(message, depth + 1);
    return message.SerializeAsString();
  };
  if (f.name() == "command")
    return serialized(kvs::msg::Command{});
  if (f.name() == "answer")
    return serialized(kvs::msg::Answer{});
  if (name_has(f, "_end"))
    return range_end();
  if (name_has(f, "value") || name_has(f, "content_type"))
    return value();
  // A check is most easily forgotten for a key that is not the request's main one.
  return f.name() == "key" || f.name() == "name" ? key() : key(60);
}

const FieldDescriptor& random_fields::choose(const google::protobuf::OneofDescriptor& group) {
  std::vector<const field*> lots;
  for (int i = 0; i < group.field_count(); ++i)
    lots.insert(lots.end(), weight_of(*group.field(i)), group.field(i));
  return *lots[below(lots.size())];
}

double random_fields::percent_set(const field& f) const {
  static const std::set<std::string> essential{"key", "name", "id", "ttl", "command", "answer", "leader"};
  if (essential.contains(f.lowercase_name()))
    return 96;
  // Outside keyspaces, this field makes the store refuse a request for a lease.
  if (f.name() == "lease_key")
    return 5;
  if (f.name() == "owner")
    return 12;
  if (f.cpp_type() == field::CPPTYPE_ENUM || name_has(f, "_end"))
    return 70;
  const auto names_data = f.cpp_type() == field::CPPTYPE_STRING || names_lease(f);
  return names_data || f.containing_type()->field_count() <= 3 ? 45 : set_percent_;
}

void random_fields::set(google::protobuf::Message& message, const field& f, int depth) {
  const auto& r = *message.GetReflection();
  using google::protobuf::Reflection;
  const auto store = [&](auto add, auto assign, auto value) {
    (r.*(f.is_repeated() ? add : assign))(&message, &f, std::move(value));
  };
  switch (f.cpp_type()) {
  case field::CPPTYPE_MESSAGE:
    return fill(f.is_repeated() ? *r.AddMessage(&message, &f) : *r.MutableMessage(&message, &f), depth + 1);
  case field::CPPTYPE_STRING:
    if (f.is_repeated())
      return r.AddString(&message, &f, text_for(f, depth));
    return r.SetString(&message, &f, text_for(f, depth));
  case field::CPPTYPE_BOOL:
    return store(&Reflection::AddBool, &Reflection::SetBool, true);
  case field::CPPTYPE_ENUM: {
    const auto values = static_cast<std::uint64_t>(f.enum_type()->value_count());
    const auto number = chance(1) ? 99 : f.enum_type()->value(static_cast<int>(below(values)))->number();
    return store(&Reflection::AddEnumValue, &Reflection::SetEnumValue, number);
  }
  case field::CPPTYPE_INT64:
    return store(&Reflection::AddInt64, &Reflection::SetInt64, number_for(f));
  case field::CPPTYPE_UINT64:
    return store(&Reflection::AddUInt64, &Reflection::SetUInt64, static_cast<std::uint64_t>(number_for(f)));
  case field::CPPTYPE_INT32:
    return store(&Reflection::AddInt32, &Reflection::SetInt32, static_cast<std::int32_t>(number_for(f)));
  case field::CPPTYPE_UINT32:
    return store(&Reflection::AddUInt32, &Reflection::SetUInt32, static_cast<std::uint32_t>(number_for(f)));
  case field::CPPTYPE_DOUBLE:
    return store(&Reflection::AddDouble, &Reflection::SetDouble, static_cast<double>(number_for(f)));
  case field::CPPTYPE_FLOAT:
    return store(&Reflection::AddFloat, &Reflection::SetFloat, static_cast<float>(number_for(f)));
  }
}

void random_fields::fill(google::protobuf::Message& message, int depth) {
  const auto& type = *message.GetDescriptor();
  for (int i = 0; i < type.oneof_decl_count(); ++i) {
    // An optional field is a oneof of its own.
    const auto& first = *type.oneof_decl(i)->field(0);
    if (first.name() == "lease_key" ? chance(percent_set(first)) : !chance(1))
      set(message, choose(*type.oneof_decl(i)), depth);
  }
  for (int i = 0; i < type.field_count(); ++i) {
    const auto& f = *type.field(i);
    if (f.containing_oneof() != nullptr || (f.message_type() != nullptr && depth >= nesting_max))
      continue;
    const auto count = f.is_repeated() ? one_of(std::array{0, 1, 1, 2}) : chance(percent_set(f)) ? 1 : 0;
    for (int n = 0; n < count; ++n)
      set(message, f, depth);
  }
}

}  // namespace quorate::testing::secrecy
