// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/pages/kv_json.hpp"

#include "runtime/encoding/base64.hpp"
#include "runtime/machines/kv/reading.hpp"
#include "runtime/machines/kv/rows.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/json_body.hpp"

#include <functional>
#include <map>

namespace quorate::pages {

namespace {

using nlohmann::json;
using namespace kvs;
using fault = std::optional<append_fault>;

constexpr int depth_max = 16;  // the store's own limit is lower

fault wrong(std::string_view field, std::string_view what) {
  return append_fault{"wrong_field", "The field " + in_quotes(field) + " must be " + std::string{what} + "."};
}

/// A text, or bytes in base64 under the name with "_base64" behind it.
struct field_reader {
  const json& object;
  std::map<std::string, std::function<fault(const json&)>> fields;
  int ways = 1;  ///< in which a range is named
  std::string prefix = {};
  key_range named = {};
  std::function<fault()> name_range = {};

  field_reader& bytes(const std::string& name, std::string* out) {
    fields[name] = [=](const json& v) -> fault {
      if (!v.is_string())
        return wrong(name, "a string");
      *out = v.get<std::string>();
      return std::nullopt;
    };
    fields[name + "_base64"] = [=](const json& v) -> fault {
      auto read = v.is_string() ? from_base64(v.get_ref<const std::string&>()) : std::nullopt;
      if (!read)
        return wrong(name + "_base64", "a base64 string");
      *out = std::move(*read);
      return std::nullopt;
    };
    return *this;
  }
  field_reader& number(const std::string& name, const std::function<void(std::int64_t)>& set) {
    fields[name] = [=](const json& v) -> fault {
      if (!v.is_number_integer() || (v.is_number_unsigned() && v.get<std::uint64_t>() > INT64_MAX))
        return wrong(name, "a 64-bit integer");
      set(v.get<std::int64_t>());
      return std::nullopt;
    };
    return *this;
  }
  field_reader& flag(const std::string& name, const std::function<void(bool)>& set) {
    fields[name] = [=](const json& v) -> fault {
      if (!v.is_boolean())
        return wrong(name, "true or false");
      set(v.get<bool>());
      return std::nullopt;
    };
    return *this;
  }
  /// A key, or all keys from "from" to "to", or with "prefix": one of them.
  template <class M>
  field_reader& range(M& m) {
    const auto has = [this](const std::string& name) {
      return object.is_object() && (object.contains(name) || object.contains(name + "_base64"));
    };
    ways = (has("key") ? 1 : 0) + (has("prefix") ? 1 : 0) + (has("from") || has("to") ? 1 : 0);
    bytes("key", m.mutable_key());
    bytes("prefix", &prefix).bytes("from", &named.from).bytes("to", &named.to);
    name_range = [this, &m, by_prefix = has("prefix"), ends = has("to"), one = has("key")]() -> fault {
      if (ends && named.to.empty())
        return wrong("to", "a non-empty key; omit it for an unbounded range");
      if (!one)
        (by_prefix ? key_range::under(prefix) : named).name(m);
      return std::nullopt;
    };
    return *this;
  }
  /// The same for a delete, where a variable that was not set must not select all keys.
  field_reader& range_to_delete(msg::DeleteRange& deletion) {
    range(deletion);
    const auto is_all = object.is_object() && object.value("all", json{}) == true;
    ways += is_all ? 1 : 0;
    flag("all", [](bool) {});
    name_range = [this, is_all, name = name_range,
                  one = object.contains("key") || object.contains("key_base64")]() -> fault {
      if (!is_all && !one && prefix.empty() && named.from.empty() && named.to.empty())
        return append_fault{
            "wrong_field",
            R"(An empty "prefix", "from" or "to" deletes nothing. To delete all keys, send "all":true.)"};
      return name();
    };
    return *this;
  }

  fault read(std::string_view what) const {
    if (!object.is_object())
      return wrong(what, "an object");
    if (ways != 1)
      return append_fault{"wrong_field", "The field " + in_quotes(what) +
                                             R"( needs one of "key", "prefix", or "from" with "to".)"};
    for (const auto& [name, value] : object.items()) {
      const auto known = fields.find(name);
      if (known == fields.end())
        return append_fault{"unknown_field",
                            "Unknown field " + in_quotes(name) + " in " + in_quotes(what) + "."};
      if (object.contains(name + "_base64"))
        return append_fault{"wrong_field", "The fields " + in_quotes(name) + " and " +
                                               in_quotes(name + "_base64") + " are mutually exclusive."};
      if (auto bad = known->second(value))
        return bad;
    }
    return name_range ? name_range() : std::nullopt;
  }
};

fault read_compare(const json& from, msg::Compare& c) {
  field_reader f{from, {}};
  f.range(c);
  f.fields["is"] = [&c](const json& v) -> fault {
    const std::map<std::string, msg::Compare::Result> known{{"=", msg::Compare::EQUAL},
                                                            {"!=", msg::Compare::NOT_EQUAL},
                                                            {"<", msg::Compare::LESS},
                                                            {">", msg::Compare::GREATER}};
    const auto found = v.is_string() ? known.find(v.get<std::string>()) : known.end();
    if (found == known.end())
      return wrong("is", R"("=", "!=", "<" or ">")");
    c.set_result(found->second);
    return std::nullopt;
  };
  f.number("version", [&c](auto n) {
    c.set_target(msg::Compare::VERSION);
    c.set_version(n);
  });
  f.number("create_revision", [&c](auto n) {
    c.set_target(msg::Compare::CREATE);
    c.set_create_revision(n);
  });
  f.number("mod_revision", [&c](auto n) {
    c.set_target(msg::Compare::MOD);
    c.set_mod_revision(n);
  });
  f.number("lease", [&c](auto n) {
    c.set_target(msg::Compare::LEASE);
    c.set_lease(n);
  });
  std::string value;
  f.bytes("value", &value);
  auto targets = 0;
  for (const auto* name : {"version", "create_revision", "mod_revision", "lease", "value", "value_base64"})
    targets += from.is_object() && from.contains(name) ? 1 : 0;
  if (auto bad = f.read("compare"))
    return bad;
  if (targets != 1)
    return append_fault{"missing_field",
                        "A comparison needs one of the fields \"version\", \"create_revision\", "
                        "\"mod_revision\", \"lease\" and \"value\"."};
  if (from.contains("value") || from.contains("value_base64")) {
    c.set_target(msg::Compare::VALUE);
    c.set_value(std::move(value));
  }
  return std::nullopt;
}

fault read_txn(const json& from, msg::Txn& out, int depth);

fault read_op(const json& from, msg::Op& out, int depth) {
  if (!from.is_object() || from.size() != 1)
    return append_fault{"wrong_field",
                        R"(An operation is an object with one field: "put", "get", "delete" or "txn".)"};
  const auto& name = from.begin().key();
  const auto& value = from.begin().value();
  if (name == "txn")
    return read_txn(value, *out.mutable_txn(), depth + 1);
  field_reader f{value, {}};
  if (name == "put") {
    auto& p = *out.mutable_put();
    f.bytes("key", p.mutable_key()).bytes("value", p.mutable_value());
    f.bytes("content_type", p.mutable_content_type());
    f.number("lease", [&p](auto n) { p.set_lease(n); }).number("ttl_ms", [&p](auto n) { p.set_ttl_ms(n); });
    f.flag("previous", [&p](bool yes) { p.set_prev_kv(yes); });
  } else if (name == "get") {
    auto& r = *out.mutable_range();
    f.range(r).number("limit", [&r](auto n) { r.set_limit(n); });
    f.number("revision", [&r](auto n) { r.set_revision(n); });
    f.flag("keys_only", [&r](bool yes) { r.set_keys_only(yes); });
    f.flag("count_only", [&r](bool yes) { r.set_count_only(yes); });
  } else if (name == "delete") {
    auto& d = *out.mutable_delete_range();
    f.range_to_delete(d).flag("previous", [&d](bool yes) { d.set_prev_kv(yes); });
    f.flag("in_parts",
           [&d](bool yes) { d.set_parts(yes ? msg::DeleteRange::IF_TOO_LARGE : msg::DeleteRange::WHOLE); });
  } else {
    return append_fault{"unknown_field", "Unknown operation " + in_quotes(name) +
                                             R"(: an operation is "put", "get", "delete" or "txn".)"};
  }
  return f.read(name);
}

fault read_txn(const json& from, msg::Txn& out, int depth) {
  if (depth > depth_max)
    return append_fault{"too_deep", "Transactions are nested too deeply."};
  field_reader f{from, {}};
  const auto list = [&](const std::string& name, auto add) {
    f.fields[name] = [=](const json& v) -> fault {
      if (!v.is_array())
        return wrong(name, "a list");
      for (const auto& one : v)
        if (auto bad = add(one))
          return bad;
      return std::nullopt;
    };
  };
  list("compare", [&out](const json& v) { return read_compare(v, *out.add_compare()); });
  list("success", [&out, depth](const json& v) { return read_op(v, *out.add_success(), depth); });
  list("failure", [&out, depth](const json& v) { return read_op(v, *out.add_failure(), depth); });
  return f.read("txn");
}

void append_list(std::string& out, const google::protobuf::RepeatedPtrField<msg::KeyValue>& list,
                 bool value) {
  out += '[';
  auto first = true;
  for (const auto& kv : list) {
    out += std::exchange(first, false) ? "" : ",";
    append_pair(out, kv, value);
  }
  out += ']';
}

void append_signed(std::string& out, std::int64_t value) {
  out += std::to_string(value);
}

}  // namespace

std::string base64(std::string_view bytes) {
  return encoding::to_base64(bytes);
}

std::optional<std::string> from_base64(std::string_view text) {
  return encoding::from_base64(text);
}

void append_bytes_field(std::string& out, std::string_view name, std::string_view bytes) {
  const auto text = is_utf8(bytes);
  out.append("\"").append(name).append(text ? "\":" : "_base64\":");
  append_json_string(out, text ? bytes : std::string_view{base64(bytes)});
}

void append_pair(std::string& out, const msg::KeyValue& kv, bool value) {
  out += '{';
  append_bytes_field(out, "key", kv.key());
  if (kv.omitted_bytes() > 0) {
    append_number(out += R"(,"size":)", kv.omitted_bytes());
  } else if (value) {
    out += ',';
    append_bytes_field(out, "value", kv.value());
  }
  const auto number = [&out](std::string_view name, std::int64_t n) {
    out.append(",\"").append(name).append("\":");
    append_signed(out, n);
  };
  number("create_revision", kv.create_revision());
  number("mod_revision", kv.mod_revision());
  number("version", kv.version());
  if (kv.lease() != 0)
    number("lease", kv.lease());
  if (kv.ttl_ms() != 0)
    number("ttl_ms", kv.ttl_ms());
  if (!kv.content_type().empty()) {
    out += R"(,"content_type":)";
    append_json_string(out, kv.content_type());
  }
  out += '}';
}

void append_txn_answer(std::string& out, const msg::TxnAnswer& answer, std::int64_t revision) {
  out += answer.succeeded() ? R"({"succeeded":true,"revision":)" : R"({"succeeded":false,"revision":)";
  append_signed(out, revision);
  out += R"(,"responses":[)";
  auto first = true;
  for (const auto& one : answer.responses()) {
    out += std::exchange(first, false) ? "" : ",";
    if (one.has_txn()) {
      out += R"({"txn":)";
      append_txn_answer(out, one.txn(), one.revision());
    } else if (one.has_put()) {
      out += R"({"put":{"version":)";
      append_signed(out, one.put().version());
      if (one.put().has_previous()) {
        out += R"(,"previous":)";
        append_pair(out, one.put().previous());
      }
      out += '}';
    } else if (one.has_delete_range()) {
      out += R"({"delete":{"deleted":)";
      append_signed(out, one.delete_range().deleted());
      if (one.delete_range().more())
        out += R"(,"more":true)";
      if (one.delete_range().previous_size() > 0) {
        out += R"(,"previous":)";
        append_list(out, one.delete_range().previous(), true);
      }
      out += '}';
    } else {
      out += R"({"get":{"count":)";
      append_signed(out, one.range().count());
      out += one.range().more() ? R"(,"more":true,"entries":)" : R"(,"entries":)";
      append_list(out, one.range().entries(), !one.range().keys_only());
      out += '}';
    }
    out += '}';
  }
  out += "]}";
}

fault read_txn_body(std::string_view body, msg::Txn& out) {
  const auto all = parse_json_body(body);
  if (all.is_discarded())
    return json_fault_of(body);
  return read_txn(all, out, 0);
}

}  // namespace quorate::pages
