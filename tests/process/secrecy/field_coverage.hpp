// SPDX-License-Identifier: BSD-3-Clause
// Records which fields random requests have set, so that a test cannot pass because all of them were refused.
#pragma once

#include "tests/process/secrecy/random_fields.hpp"

#include <set>
#include <vector>

namespace quorate::testing::secrecy {

class field_coverage {
public:
  using field_set = std::set<const google::protobuf::FieldDescriptor*>;

  /// Adds the fields of `type` and of the messages in it, except those that a limited user may never send.
  static void add_fields_of(const google::protobuf::Descriptor& type, field_set& out) {
    for (int i = 0; i < type.field_count(); ++i) {
      const auto* field = type.field(i);
      if (!needs_all_keys(*field) && out.insert(field).second && field->message_type() != nullptr)
        add_fields_of(*field->message_type(), out);
    }
  }

  /// Records the fields of a request that has succeeded.
  void add(const google::protobuf::Message& request) {
    const auto& reflection = *request.GetReflection();
    std::vector<const google::protobuf::FieldDescriptor*> fields;
    reflection.ListFields(request, &fields);
    for (const auto* field : fields) {
      succeeded_.insert(field);
      if (field->message_type() == nullptr)
        continue;
      if (!field->is_repeated())
        add(reflection.GetMessage(request, field));
      for (int i = 0; field->is_repeated() && i < reflection.FieldSize(request, field); ++i)
        add(reflection.GetRepeatedMessage(request, field, i));
    }
  }

  /// The names of the fields within `type` that no successful request has set.
  [[nodiscard]] std::string missing(const google::protobuf::Descriptor& type) const {
    field_set wanted;
    add_fields_of(type, wanted);
    std::string names;
    for (const auto* field : wanted)
      if (!succeeded_.contains(field))
        names += std::string{field->full_name()} + " ";
    return names;
  }

private:
  field_set succeeded_;
};

}  // namespace quorate::testing::secrecy
