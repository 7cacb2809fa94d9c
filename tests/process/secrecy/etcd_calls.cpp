// SPDX-License-Identifier: BSD-3-Clause
#include "tests/process/secrecy/etcd_calls.hpp"

#include "runtime/etcd/api/etcd.pb.h"
#include "tests/harness/process/grpc_client.hpp"
#include "tests/process/secrecy/exceptions.hpp"
#include "tests/source_dir.hpp"

#include <algorithm>
#include <fstream>
#include <regex>

namespace quorate::testing::secrecy {

namespace {

namespace pb = etcd::pb;
using google::protobuf::Message;

struct etcd_method {
  std::string path;
  bool streams_responses = false;
  const Message* request = nullptr;
  const Message* response = nullptr;

  [[nodiscard]] bool is_in(std::string_view service) const { return path.find(service) != std::string::npos; }
  [[nodiscard]] bool is_about_data() const {
    return is_in(".KV/") || is_in(".Watch/") || is_in(".Lease/") || is_in(".Lock/") || is_in(".Election/");
  }
  /// Whether its responses go on until the client ends the call.
  [[nodiscard]] bool is_endless() const { return streams_responses && !is_in(".Lease/"); }
};

const Message* etcd_prototype(const std::string& name) {
  const auto* type = pb::Empty::descriptor()->file()->FindMessageTypeByName(name);
  if (type == nullptr)
    throw std::logic_error{"etcd.proto has no message " + name};
  return google::protobuf::MessageFactory::generated_factory()->GetPrototype(type);
}

/// Reads the server's table, since etcd.proto declares no services. Throws if a request type has no method.
std::vector<etcd_method> read_etcd_methods() {
  std::ifstream file{source_dir() + "/runtime/etcd/api/methods.cpp"};
  const std::string source{std::istreambuf_iterator<char>{file}, {}};
  const std::regex row{R"re(begin_service\("([\w.]+)"|(\w+)<(?:pb::)?(\w+), (?:pb::)?(\w+)>\(\s*"(\w+)")re"};
  std::vector<etcd_method> methods;
  field_coverage::field_set fields;
  std::set<const google::protobuf::Descriptor*> types;
  std::string service;
  for (std::sregex_iterator next{source.begin(), source.end(), row}, end; next != end; ++next) {
    const auto& match = *next;
    if (match[1].matched) {
      service = match[1];
      continue;
    }
    methods.push_back({"/" + service + "/" + match.str(5), match.str(2).ends_with("stream"),
                       etcd_prototype(match[3]), etcd_prototype(match[4])});
    types.insert(methods.back().request->GetDescriptor());
    field_coverage::add_fields_of(*methods.back().request->GetDescriptor(), fields);
  }
  for (const auto* field : fields)
    types.insert(field->message_type());
  const auto& schema = *pb::Empty::descriptor()->file();
  for (int i = 0; i < schema.message_type_count(); ++i)
    if (const auto* type = schema.message_type(i); type->name().ends_with("Request") && !types.contains(type))
      throw std::logic_error{"found no method for " + std::string{type->name()} + " in methods.cpp"};
  return methods;
}

class etcd_caller {
public:
  etcd_caller(twin_stores& twins, twin_nodes& nodes) : twins_(twins), random_(twins.random()) {
    for (auto& node : nodes)
      client_.connect(
          {.port = node.cluster().etcd_endpoints().at(0).port, .metadata = {{"token", node.token("alice")}}});
  }

  void compare(const etcd_method& method) {
    const std::unique_ptr<Message> request{method.request->New()};
    random_.begin_request();
    random_.fill(*request);
    make_repeatable(*request);
    const auto result = twins_.compare(method.path + " " + request->ShortDebugString(),
                                       [&](std::size_t twin) { return call(twin, method, *request); });
    if (result.find("error ") == std::string::npos && result.find("cancel_reason") == std::string::npos)
      coverage.add(*request);
  }

  field_coverage coverage;

private:
  /// Avoids what would make the result depend on time or on an ID that the node draws.
  void make_repeatable(Message& request) {
    const auto as_first_contender = [this](auto* contender) {
      if (contender == nullptr)
        return;
      contender->set_name(contender->name() + "/" + std::to_string(++contenders_));
      contender->set_lease(random_.lease());
    };
    as_first_contender(dynamic_cast<pb::LockRequest*>(&request));
    as_first_contender(dynamic_cast<pb::CampaignRequest*>(&request));
    if (auto* grant = dynamic_cast<pb::LeaseGrantRequest*>(&request)) {
      grant->set_id(random_.lease_to_grant());
      grant->set_ttl(std::max(grant->ttl(), long_ttl));
    }
    if (auto* watch = dynamic_cast<pb::WatchRequest*>(&request);
        watch != nullptr && watch->has_create_request())
      watch->mutable_create_request()->set_start_revision(
          std::min(random_.revision(), random_.newest_revision()));
    // An election without a leader has nothing to return.
    auto* election = dynamic_cast<pb::LeaderRequest*>(&request);
    if (election != nullptr && election->name().starts_with("pub/"))
      election->set_name("pub");
    if (election != nullptr && (election->name() + "/").starts_with("shop/"))
      for (const std::size_t twin : {0U, 1U})
        twins_.send_as_admin(twin, put_request(election->name() + "/leader", "1"));
  }

  /// Appends a watch response, without its division into messages. Returns whether it ends the exchange.
  static bool append_watch_response(pb::WatchResponse& response, std::string& text) {
    for (const auto& event : response.events())
      text += event.ShortDebugString() + "\n";
    if (response.created() || response.canceled())
      text += comparable(response, true) + "\n";
    return response.watch_id() == -1 && !response.created();
  }

  /// Sends the request between the creation of an idle watcher and a progress request, whose response
  /// follows all events.
  void send_watch_requests(grpc_client::stream_id stream, const Message& request) {
    pb::WatchRequest other;
    other.mutable_create_request()->set_key("shop/idle");
    other.mutable_create_request()->set_watch_id(777'777);
    client_.send(stream, other.SerializeAsString());
    client_.send(stream, request.SerializeAsString());
    other.mutable_progress_request();
    client_.send(stream, other.SerializeAsString());
  }

  std::string call(std::size_t twin, const etcd_method& method, const Message& request) {
    // Shared, because a cancelled call may still report its end.
    struct exchange {
      std::string text;
      bool ended = false;
    };
    const auto seen = std::make_shared<exchange>();
    const auto on_message = [seen, method](std::string_view bytes) {
      const std::unique_ptr<Message> response{method.response->New()};
      if (seen->ended || !response->ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
        return;
      if (auto* watch = dynamic_cast<pb::WatchResponse*>(response.get())) {
        seen->ended = append_watch_response(*watch, seen->text);
        return;
      }
      seen->text += comparable(*response, true) + "\n";
      seen->ended = method.is_endless();
    };
    const auto stream = client_.open(twin, method.path, on_message, [seen](const grpc_result& result) {
      if (!std::exchange(seen->ended, true) && result.code != grpc_code::ok)
        seen->text.append("error ").append(to_string(result.code)).append(" ").append(result.error);
    });
    if (method.is_in(".Watch/")) {
      send_watch_requests(stream, request);
    } else {
      client_.send(stream, request.SerializeAsString());
      client_.half_close(stream);
    }
    for (const auto deadline = std::chrono::steady_clock::now() + response_timeout; !seen->ended;) {
      if (std::chrono::steady_clock::now() > deadline)
        throw std::logic_error{"no response to " + method.path + " " + request.ShortDebugString()};
      client_.poll(std::chrono::milliseconds{100});
    }
    client_.cancel(stream);
    return seen->text;
  }

  twin_stores& twins_;
  random_fields& random_;
  grpc_client client_;
  int contenders_ = 0;
};

}  // namespace

std::string compare_etcd_calls(twin_stores& twins, twin_nodes& nodes) {
  const auto methods = read_etcd_methods();
  etcd_caller caller{twins, nodes};
  twins.run_round(1, [&] {
    for (const auto& method : methods)
      if (!method.is_about_data())
        caller.compare(method);
  });
  return repeat_until_covered(2, [&] {
    // In turns, so that the leases which one method revokes are granted again for the others.
    twins.run_round(10, [&] {
      for (const auto& method : methods) {
        const auto is_main = method.is_in(".KV/") || method.is_in(".Watch/") || method.is_in("/LeaseGrant");
        for (int i = 0; method.is_about_data() && i < (is_main ? 3 : 1); ++i)
          caller.compare(method);
      }
    });
    std::string missing;
    for (const auto& method : methods)
      if (method.is_about_data() && !method.is_in("/Compact"))
        missing += caller.coverage.missing(*method.request->GetDescriptor());
    return missing;
  });
}

}  // namespace quorate::testing::secrecy
