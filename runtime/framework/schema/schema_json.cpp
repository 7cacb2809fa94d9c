// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/schema/schema_json.hpp"

#include "actors/ensure.hpp"
#include "actors/wording.hpp"
#include "runtime/encoding/user_text.hpp"
#include "runtime/framework/schema/shape_change.hpp"

#include <google/protobuf/util/json_util.h>

namespace quorate {

std::string schema_to_json(const schema_wire::Schema& schema) {
  google::protobuf::util::JsonPrintOptions options;
  options.add_whitespace = true;
  options.preserve_proto_field_names = true;
  std::string json;
  const auto printed = google::protobuf::util::MessageToJsonString(schema, &json, options);
  ENSURE(printed.ok(), "a schema cannot be printed");
  return json;
}

std::expected<schema_wire::Schema, std::string> schema_from_json(std::string_view bytes) {
  constexpr std::size_t reason_bytes_max = 200;
  const auto text = encoding::user_text(bytes);
  if (!text)
    return std::unexpected{std::string{text.error()}};
  schema_wire::Schema schema;
  if (const auto parsed = google::protobuf::util::JsonStringToMessage(std::string{*text}, &schema);
      !parsed.ok())
    return std::unexpected{"is not a schema: " +
                           printable(std::string{parsed.message()}.substr(0, reason_bytes_max))};
  if (!is_well_formed(schema))
    return std::unexpected{"is not a schema: one of its types is incomplete"};
  return schema;
}

}  // namespace quorate
