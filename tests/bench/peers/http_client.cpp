// SPDX-License-Identifier: BSD-3-Clause
// Puts, deposits and workflows over HTTP/1.1, with one connection per slot.
#include "tests/bench/peers/socket_set.hpp"
#include "tests/bench/peers/system_client.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

namespace quorate::bench {

namespace {

class http_api_client final : public system_client {
public:
  http_api_client(const client_options& options, http_api api)
      : options_(options), api_(api),
        sockets_(options.ports, options.slots,
                 [this](std::size_t slot, std::string_view input) { return parse(slot, input); }),
        slots_(options.slots) {}

  void write(std::size_t slot, const write_request& request) override {
    const auto& key = request.key;
    switch (api_) {
    case http_api::quorate_keys:
      return send(slot, "PUT /kv/" + key, request.value);
    case http_api::quorate_actor:
      return send(slot, "POST /keyspaces/bank/actors/account/Deposit",
                  R"({"account":")" + key + R"(","amount":1})");
    case http_api::quorate_workflow:
      slots_[slot].starting_run = key;
      return send(slot, "POST /keyspaces/bank/workflows/payout",
                  R"({"run":")" + key + R"(","customer":")" + std::string{request.value} + "\"}");
    case http_api::quorate_tasks:
      slots_[slot].starting_run = key;
      return send(slot, "POST /keyspaces/jobs/workflows/job",
                  R"({"run":")" + key + R"(","tenant":"","steps":3,"width":1,"ms":0})");
    case http_api::restate_tasks:
      return send(slot, "POST /job/" + key + "/run", "{}");
    case http_api::restate_actor:
      return send(slot, "POST /account/" + key + "/deposit", "1");
    case http_api::restate_workflow:
      return send(slot, "POST /payout/" + key + "/run", "\"" + std::string{request.value} + "\"");
    }
  }

  void read(std::size_t slot, const std::string& key) override {
    slots_[slot].may_be_missing =
        api_ == http_api::quorate_keys || api_ == http_api::quorate_tasks || api_ == http_api::restate_tasks;
    if (api_ == http_api::quorate_keys)
      send(slot, "GET /kv/" + key, {});
    else if (api_ == http_api::quorate_tasks)
      ask_for_result(slot, key);
    else if (api_ == http_api::restate_tasks)
      send(slot, "GET /restate/workflow/job/" + key + "/output", {});
    else if (api_ == http_api::restate_actor || api_ == http_api::restate_workflow)
      send(slot, "POST /account/" + key + "/balance", "{}");
    else
      send(slot, "POST /keyspaces/bank/actors/account/GetBalance", R"({"account":")" + key + "\"}");
  }

  void poll() override { sockets_.poll(); }

private:
  struct slot_state {
    std::string starting_run;  ///< Quorate needs a second request for this run's result
    bool may_be_missing = false;
  };

  void send(std::size_t slot, std::string request, std::string_view body) {
    request.append(" HTTP/1.1\r\nHost: 127.0.0.1\r\n");
    if (api_ != http_api::quorate_keys)
      request.append("Content-Type: application/json\r\n");
    request.append("Content-Length: ").append(std::to_string(body.size())).append("\r\n\r\n").append(body);
    sockets_.send(slot, request);
  }

  void ask_for_result(std::size_t slot, const std::string& run) {
    const std::string workflow =
        api_ == http_api::quorate_tasks ? "jobs/workflows/job" : "bank/workflows/payout";
    send(slot, "GET /keyspaces/" + workflow + "/result?timeout_ms=60000&key=" + run, {});
  }

  /// Returns the number in Quorate's description of a completed run.
  static std::string_view result_in(std::string_view body) {
    constexpr std::string_view field = R"("result":)";
    if (const auto found = body.find(field); found != std::string_view::npos)
      body.remove_prefix(found + field.size());
    return body.substr(0, body.find_first_of(",}"));
  }

  std::size_t parse(std::size_t slot, std::string_view input) {
    const auto head_end = input.find("\r\n\r\n");
    if (head_end == std::string_view::npos)
      return 0;
    const auto head = input.substr(0, head_end);
    constexpr std::string_view quorate_field = "\nContent-Length: ";
    constexpr std::string_view restate_field = "\ncontent-length: ";
    const auto field = std::min(head.find(quorate_field), head.find(restate_field));
    if (field == std::string_view::npos)
      throw std::runtime_error{"an HTTP response has no length: " + std::string{input}};
    const auto length = std::stoul(std::string{head.substr(field + quorate_field.size(), 10)});
    if (input.size() < head_end + 4 + length)
      return 0;
    complete(slot, head.substr(9, 3), input.substr(head_end + 4, length));
    return head_end + 4 + length;
  }

  void complete(std::size_t slot, std::string_view status, std::string_view body) {
    const auto state = std::exchange(slots_[slot], {});
    if (status == "404" && state.may_be_missing)
      options_.on_response(slot, {});
    else if (status != "200")
      throw std::runtime_error{"HTTP status " + std::string{status} + ": " + std::string{body}};
    else if (!state.starting_run.empty())
      ask_for_result(slot, state.starting_run);
    else
      options_.on_response(slot, api_ == http_api::quorate_tasks ? result_in(body) : body);
  }

  client_options options_;
  http_api api_;
  socket_set sockets_;
  std::vector<slot_state> slots_;
};

}  // namespace

std::unique_ptr<system_client> make_http_client(const client_options& options, http_api api) {
  return std::make_unique<http_api_client>(options, api);
}

}  // namespace quorate::bench
