// SPDX-License-Identifier: BSD-3-Clause
// What earlier versions have written can be read: one sample of each message and row is kept in tests/golden/.
//
// QUORATE_WRITE_GOLDEN=1 adds the samples that are missing. One that is there is never changed: a field may come, and none may
// change its number or type.
#include "actors/bytes.hpp"
#include "actors/command.hpp"
#include "runtime/replica/executor.hpp"
#include "runtime/replica/log_rows.hpp"
#include "tests/source_dir.hpp"

#include <doctest/doctest.h>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/dynamic_message.h>

#include <cstdlib>
#include <fstream>
#include <map>

namespace golden_test {

namespace {

using namespace quorate;
using google::protobuf::Descriptor;
using google::protobuf::DescriptorPool;
using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

std::string hexadecimal(std::string_view bytes) {
  constexpr char digits[] = "0123456789abcdef";
  std::string out;
  for (const auto c : bytes) {
    out += digits[static_cast<unsigned char>(c) >> 4];
    out += digits[static_cast<unsigned char>(c) & 15];
  }
  return out;
}

std::string bytes_of(const std::string& digits) {
  std::string out;
  for (std::size_t i = 0; i + 1 < digits.size(); i += 2)
    out += static_cast<char>(std::stoi(digits.substr(i, 2), nullptr, 16));
  return out;
}

/// Gives every field a value that tells it from its neighbours.
void fill(Message& m, int depth = 0) {
  const auto* type = m.GetDescriptor();
  const auto* values = m.GetReflection();
  for (int i = 0; i < type->field_count(); ++i) {
    const auto* f = type->field(i);
    const auto n = static_cast<std::uint32_t>(f->number() + 100 * depth);
    const auto many = f->is_repeated();
    switch (f->cpp_type()) {
    case FieldDescriptor::CPPTYPE_MESSAGE:
      if (depth < 4)
        fill(many ? *values->AddMessage(&m, f) : *values->MutableMessage(&m, f), depth + 1);
      break;
    case FieldDescriptor::CPPTYPE_STRING:
      many ? values->AddString(&m, f, std::string{f->name()})
           : values->SetString(&m, f, std::string{f->name()});
      break;
    case FieldDescriptor::CPPTYPE_BOOL:
      many ? values->AddBool(&m, f, true) : values->SetBool(&m, f, true);
      break;
    case FieldDescriptor::CPPTYPE_ENUM:
      many ? values->AddEnumValue(&m, f, 1) : values->SetEnumValue(&m, f, 1);
      break;
    case FieldDescriptor::CPPTYPE_UINT32:
      many ? values->AddUInt32(&m, f, n) : values->SetUInt32(&m, f, n);
      break;
    case FieldDescriptor::CPPTYPE_UINT64:
      many ? values->AddUInt64(&m, f, n) : values->SetUInt64(&m, f, n);
      break;
    case FieldDescriptor::CPPTYPE_INT32:
      many ? values->AddInt32(&m, f, static_cast<std::int32_t>(n))
           : values->SetInt32(&m, f, static_cast<std::int32_t>(n));
      break;
    case FieldDescriptor::CPPTYPE_FLOAT:
      many ? values->AddFloat(&m, f, static_cast<float>(n)) : values->SetFloat(&m, f, static_cast<float>(n));
      break;
    default:
      FAIL("a kind of field that no message had: " << f->full_name());
    }
  }
}

bool knows_all(const Message& m) {
  const auto* values = m.GetReflection();
  if (!values->GetUnknownFields(m).empty())
    return false;
  std::vector<const FieldDescriptor*> set;
  values->ListFields(m, &set);
  for (const auto* f : set) {
    if (f->cpp_type() != FieldDescriptor::CPPTYPE_MESSAGE)
      continue;
    for (int i = 0; i < (f->is_repeated() ? values->FieldSize(m, f) : 1); ++i)
      if (!knows_all(f->is_repeated() ? values->GetRepeatedMessage(m, f, i) : values->GetMessage(m, f)))
        return false;
  }
  return true;
}

std::vector<command> sample_commands() {
  command one;
  one.id = {session_id{8'192}, sequence{7}};
  one.done_below = 3;
  one.key = "key";
  one.body = payload{"body"};
  command two;
  two.kind = command_kind::open_session;
  two.id = {session_id{0}, sequence{9}};
  return {one, two};
}

/// What is not made by Protobuf: how it is written now.
std::map<std::string, std::string> rows() {
  return {{"batch", std::string{encode_commands(sample_commands()).view()}},
          {"applied point", encode(applied_point{log_index{5}, epoch_id{2}, cursor{77}, 0x1234})},
          {"log row", log_rows::value(epoch_id{2}, cursor{77})}};
}

std::vector<const Descriptor*> messages() {
  std::vector<const Descriptor*> out;
  for (const auto* file : {"actors/messages.proto", "sync/sync.proto", "protocols/paxos/paxos.proto",
                           "protocols/mencius/mencius.proto"}) {
    const auto* found = DescriptorPool::generated_pool()->FindFileByName(file);
    REQUIRE_MESSAGE(found != nullptr, file);
    for (int i = 0; i < found->message_type_count(); ++i)
      out.push_back(found->message_type(i));
  }
  return out;
}

}  // namespace

TEST_CASE("every message and row that an earlier version has written is read as it was meant") {
  const auto path = quorate::testing::source_dir() + "/tests/golden/level-1.txt";
  std::map<std::string, std::string> kept;
  std::ifstream in{path};
  for (std::string name, digits; std::getline(in, name, '\t') && std::getline(in, digits);)
    kept[name] = bytes_of(digits);

  auto missing = false;
  for (const auto* type : messages()) {
    CAPTURE(std::string{type->full_name()});
    const std::unique_ptr<Message> m{
        google::protobuf::MessageFactory::generated_factory()->GetPrototype(type)->New()};
    const auto found = kept.find(std::string{type->full_name()});
    if (found == kept.end()) {
      missing = true;
      fill(*m);
      kept[std::string{type->full_name()}] = m->SerializeAsString();
      continue;
    }
    CHECK(m->ParseFromString(found->second));
    CHECK(knows_all(*m));
    CHECK(m->SerializeAsString() == found->second);
  }
  for (const auto& row : rows()) {
    CAPTURE(row.first);
    const auto [found, fresh] = kept.emplace(row);
    missing = missing || fresh;
    CHECK(found->second == row.second);
  }
  const auto commands = decode_commands(kept.at("batch"));
  REQUIRE(commands);
  CHECK(commands->size() == 2);
  CHECK((*commands)[0].body == "body");
  CHECK(decode_applied_point(kept.at("applied point"))->at == cursor{77});

  if (std::getenv("QUORATE_WRITE_GOLDEN") != nullptr) {
    std::ofstream out{path};
    for (const auto& [name, bytes] : kept)
      out << name << '\t' << hexadecimal(bytes) << '\n';
  } else {
    CHECK_MESSAGE(!missing, "a message has no sample yet: run this with QUORATE_WRITE_GOLDEN=1");
  }
}

}  // namespace golden_test
