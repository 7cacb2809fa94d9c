// SPDX-License-Identifier: BSD-3-Clause
// The subcommands for the key-value store.
#include "runtime/cli/command.hpp"
#include "runtime/cli/keys.hpp"
#include "runtime/cli/keyspace_watch.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"
#include "runtime/encoding/base64.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <nlohmann/json.hpp>

namespace quorate::cli {

namespace {

using nlohmann::json;

void print_details(const invocation& args, const reply& response) {
  auto details = json::object();
  for (const auto& [name, bytes] : {std::pair{"key", args.text("key")}, std::pair{"value", response.body}})
    if (!args.as_json() || is_valid_utf8(bytes))
      details[name] = bytes;
    else
      details[name + std::string{"_base64"}] = encoding::to_base64(bytes);
  details["content_type"] = response.field("content-type");
  for (const auto& [name, header] : {std::pair{"mod_revision", "etag"},
                                     {"create_revision", "x-quorate-create-revision"},
                                     {"version", "x-quorate-version"},
                                     {"lease", "x-quorate-lease"},
                                     {"ttl_ms", "x-quorate-ttl-ms"},
                                     {"shard", "x-quorate-shard"}}) {
    const auto text = response.field(header);
    if (const auto digits = text.find_first_of("0123456789"); digits != std::string::npos)
      details[name] = std::strtoull(text.c_str() + digits, nullptr, 10);
  }
  print_fields(args.as_json(), details);
}

int run_get(const invocation& args) {
  const auto query = parameters(
      {{"revision", args.text("--revision")}, {"consistency", args.has("--local") ? "local" : ""}});
  const auto response = args.send({"GET", kv(args.text("key")) + query});
  if (args.has("--details"))
    print_details(args, response);
  else
    print_value(response.body);
  return done;
}

request conditional(request write, const invocation& args) {
  if (args.has("--if-absent"))
    write.fields["If-None-Match"] = "*";
  if (args.has("--if-revision"))
    write.fields["If-Match"] = "\"" + args.text("--if-revision") + "\"";
  return write;
}

int run_put(const invocation& args) {
  const auto target =
      kv(args.text("key")) + parameters({{"ttl_ms", args.text("--ttl")}, {"lease", args.text("--lease")}});
  const auto response = args.send(conditional({"PUT", target, read_value(args.text("value"))}, args));
  print_result(args.as_json(), response, "revision");
  return done;
}

int run_del(const invocation& args) {
  if (args.has("--all") == args.has("key"))
    throw std::invalid_argument{"give either a key or --all"};
  if (args.has("--prefix") && args.text("key").empty())
    throw std::invalid_argument{"the prefix is empty; to delete all keys, give only --all"};
  const auto is_range = args.has("--prefix") || args.has("--all");
  if (is_range && args.has("--if-revision"))
    throw std::invalid_argument{"--if-revision applies to one key, not to --prefix or --all"};
  if (!is_range && args.has("--in-parts"))
    throw std::invalid_argument{"--in-parts needs --prefix or --all"};
  reply response;
  if (is_range)
    response.body = R"({"deleted":)" +
                    std::to_string(delete_prefix(args.settings(), args.text("key"), args.has("--in-parts"))) +
                    "}";
  else
    response = args.send(conditional({"DELETE", kv(args.text("key"))}, args));
  print_result(args.as_json(), response, "deleted");
  return text_of(parse_object(response.body), "deleted") == "0" ? not_found : done;
}

int run_incr(const invocation& args) {
  const request increment{"POST", kv(args.text("key")) + "/increment", R"({"by":)" + args.text("by") + "}"};
  print_result(args.as_json(), args.send(increment), "value");
  return done;
}

int run_scan(const invocation& args) {
  scan(args.settings(), {args.text("prefix"), args.text("--from"), args.text("--to"), args.number("--limit"),
                         args.has("--keys-only"), args.number("--revision"), args.has("--local")});
  return done;
}

int run_txn(const invocation& args) {
  const auto response = args.send({"POST", "/txn", read_value(args.text("transaction"))});
  const auto succeeded = parse_object(response.body).value("succeeded", false);
  print_json(response.body);
  return succeeded ? done : failed;
}

int run_watch(const invocation& args) {
  if (args.has("--key") && args.text("--key").empty())
    throw std::invalid_argument{"the key must not be empty"};
  const auto& c = args.settings();
  const watch_options wanted{args.text("--key"), args.text("prefix"), args.number("--from"),
                             args.has("--previous")};
  const auto may_span_shards =
      !c.keyspace.empty() && c.shard.empty() && wanted.key.empty() && wanted.from == 0;
  const auto has_cursor = args.has("--cursor-file") || args.has("--print-cursor");
  if (has_cursor && !may_span_shards)
    throw std::invalid_argument{
        "a cursor covers a whole keyspace: it needs --keyspace, and excludes --shard, --key and --from"};
  if (args.has("--cursor-file") && (args.text("--cursor-file").empty() || args.has("--print-cursor")))
    throw std::invalid_argument{"--cursor-file needs a file name, and excludes --print-cursor"};
  if (args.has("--print-cursor"))
    print_cursor(c, wanted.prefix);
  else if (has_cursor || (may_span_shards && !tag_of_prefix(wanted.prefix)))
    return watch_keyspace(c, wanted, args.text("--cursor-file"));
  else
    watch(c, wanted);
  return done;
}

int run_compact(const invocation& args) {
  print_result(args.as_json(),
               args.send({"POST", "/compact", R"({"revision":)" + args.text("revision") + "}"}), "revision");
  return done;
}

int run_history(const invocation& args) {
  show_history(args.settings(), args.number("--revisions"), args.number("--bytes"));
  return done;
}

}  // namespace

void add_key_commands(command& root) {
  const auto key = text_value("key", "Key").required();
  const auto revision = number_value("--revision", "Read at this revision").between(1);
  const auto local = flag("--local", "Read one node's copy, which may be stale, even without a majority");
  const auto if_revision =
      number_value("--if-revision", "Only if the key last changed at this revision").between(1);
  root.add_data(
      "get", "Print the value of a key, byte for byte", "quorate get config/colour",
      {key, revision, local, flag("--details", "Print a table, or JSON, with the revisions and the lease")},
      run_get);
  root.add_data("put", "Set a key and print the revision", "quorate put config/colour red --ttl=10m",
                {key, text_value("value", "Value, or - for standard input").required(),
                 duration_value("--ttl", "Expire the key after this time").with_unit().between(1),
                 number_value("--lease", "Attach the key to this lease").between(1),
                 flag("--if-absent", "Only if the key does not exist"), if_revision},
                run_put);
  root.add_data("del", "Delete a key and print the number of keys deleted", "quorate del --prefix sessions/",
                {text_value("key", "Key"),
                 flag("--prefix", "Delete all keys with this prefix, at once in each shard"),
                 flag("--all", "Delete all keys"),
                 flag("--in-parts", "Delete any number of keys, in steps that readers can see"), if_revision},
                run_del);
  root.add_data("incr", "Add to an integer value and print the result", "quorate incr visits 5",
                {key, parameter{"by", value_type::integer, "Amount to add"}.by_default("1")}, run_incr)
      .with_details("The value is a 64-bit integer.");
  root.add_data("scan", "List keys and values in key order", "quorate scan config/ --limit=10",
                {text_value("prefix", "List only keys with this prefix"),
                 text_value("--from", "Start at this key (inclusive)"),
                 text_value("--to", "Stop at this key (exclusive)"),
                 number_value("--limit", "List at most this many keys").between(1),
                 flag("--keys-only", "Omit the values"), revision, local},
                run_scan);
  root.add_data("txn", "Run a transaction, given as the JSON body of POST /txn",
                R"(quorate txn '{"success":[{"put":{"key":"a","value":"1"}},{"delete":{"key":"b"}}]}')",
                {text_value("transaction", "JSON, or - for standard input").required()}, run_txn);
  root.add_data(
          "watch", "Stream changes to keys, one per line", "quorate watch config/",
          {text_value("prefix", "Watch only keys with this prefix"),
           text_value("--key", "Watch only this key"),
           number_value("--from", "Start at this revision (default: new changes only)").between(1),
           flag("--previous", "Include previous values (with --json)"),
           text_value("--cursor-file",
                      "In a keyspace: resume from this file if it exists, and keep the position in it"),
           flag("--print-cursor", "In a keyspace: print the current position for --cursor-file, and exit")},
          run_watch)
      .with_details("It runs until it is interrupted, and resumes on another node automatically. In a "
                    "keyspace, it watches all shards.");
  root.add_data("compact", "Discard the key history before a revision", "quorate compact 1000",
                {number_value("revision", "Oldest revision to retain").required()}, run_compact);
  root.add_data("history", "Show the size of the key history, or set its retention limits",
                "quorate history --revisions=100000",
                {number_value("--revisions", "Retain this many revisions").between(1),
                 number_value("--bytes", "Retain this many bytes of changes").between(1)},
                run_history);
}

}  // namespace quorate::cli
