// SPDX-License-Identifier: BSD-3-Clause
// Derives OpenAPI schemas from the messages, responses and events of a program.
#pragma once

#include "runtime/framework/replicated/actor_definition.hpp"
#include "runtime/framework/replicated/codec/type_shape.hpp"
#include "runtime/ports/http/pages/schema_components.hpp"

#include <deque>
#include <optional>

namespace quorate::pages {

/// Each function mirrors one conversion of json_codec.hpp. Its result may refer to `components`.
class message_schemas {
public:
  explicit message_schemas(schema_components& components) : components_(components) {}

  /// \pre is_json_callable(handler)
  [[nodiscard]] openapi_json of_message(const message_handler& handler);
  /// \pre is_json_callable(handler)
  [[nodiscard]] openapi_json of_response(const message_handler& handler);
  /// Of an event, a task or its result, a run's input or result, or the response to a signal.
  /// Returns nothing if the type has no JSON form.
  [[nodiscard]] std::optional<openapi_json> of_stored(const std::string& type_name,
                                                      schema_use use = schema_use::output);
  /// Of the body that sets a row of this value or map of an entity.
  [[nodiscard]] openapi_json of_row(const std::string& actor, const detail::stored_collection& stored);

private:
  struct explored_type {
    detail::inspected_type type;
    detail::type_shape shape;
    std::string name;
    std::string identity;
    std::vector<std::string> objects = {};  ///< the pointers of its distinct structs that CAF does not know
  };

  explored_type& explore(const detail::inspected_type& type, const std::string& name);
  openapi_json of_caf_type(caf::type_id_t id, schema_use use);
  openapi_json of_part(explored_type& whole, const std::string& pointer, schema_use use);
  openapi_json of_tuple(explored_type& whole, const std::string& pointer, schema_use use);
  openapi_json of_map(explored_type& whole, const std::string& pointer, schema_use use);
  openapi_json refer_to_struct(explored_type& whole, const std::string& pointer, schema_use use);
  openapi_json define_struct(explored_type& whole, const std::string& pointer, schema_use use);

  schema_components& components_;
  std::deque<explored_type> explored_;
};

}  // namespace quorate::pages
