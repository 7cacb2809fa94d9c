// SPDX-License-Identifier: BSD-3-Clause
// Puts into the JetStream key-value bucket "bench", through the NATS client protocol.
#include "runtime/encoding/base64.hpp"
#include "tests/bench/peers/socket_set.hpp"
#include "tests/bench/peers/system_client.hpp"

#include <unistd.h>

#include <stdexcept>

namespace quorate::bench {

namespace {

class nats_client final : public system_client {
public:
  explicit nats_client(const client_options& options)
      : options_(options),
        sockets_(options.ports, shared_connections,
                 [this](std::size_t connection, std::string_view input) { return parse(connection, input); }),
        is_reading_(options.slots) {
    for (std::size_t connection = 0; connection < shared_connections; ++connection)
      sockets_.send(connection,
                    "CONNECT {\"verbose\":false}\r\nSUB " + inbox(connection) + "* 1\r\nPING\r\n");
    while (pongs_ < shared_connections)
      sockets_.poll();
  }

  void write(std::size_t slot, const write_request& request) override {
    is_reading_[slot] = false;
    publish(slot, "$KV.bench." + request.key, request.value);
  }

  /// The stream's leader answers this request, whereas a direct get may reach a replica that lags.
  void read(std::size_t slot, const std::string& key) override {
    is_reading_[slot] = true;
    publish(slot, "$JS.API.STREAM.MSG.GET.KV_bench", R"({"last_by_subj":"$KV.bench.)" + key + "\"}");
  }

  void poll() override { sockets_.poll(); }

private:
  [[nodiscard]] std::string inbox(std::size_t connection) const {
    return inbox_prefix_ + std::to_string(connection) + ".";
  }

  void publish(std::size_t slot, const std::string& subject, std::string_view payload) {
    const auto connection = slot % shared_connections;
    auto message = "PUB " + subject + " " + inbox(connection) + std::to_string(slot) + " ";
    message.append(std::to_string(payload.size())).append("\r\n").append(payload).append("\r\n");
    sockets_.send(connection, message);
  }

  std::size_t parse(std::size_t connection, std::string_view input) {
    const auto line_end = input.find("\r\n");
    if (line_end == std::string_view::npos)
      return 0;
    const auto line = input.substr(0, line_end);
    if (line.starts_with("MSG ")) {
      // MSG subject subscription length
      const auto length = std::stoul(std::string{line.substr(line.rfind(' ') + 1)});
      if (input.size() < line_end + length + 4)
        return 0;
      complete(std::stoul(std::string{line.substr(line.rfind('.') + 1)}), input.substr(line_end + 2, length));
      return line_end + length + 4;
    }
    if (line == "PING")
      sockets_.send(connection, "PONG\r\n");
    else if (line == "PONG")
      ++pongs_;
    else if (!line.starts_with("INFO "))
      throw std::runtime_error{"NATS has sent " + std::string{line}};
    return line_end + 2;
  }

  void complete(std::size_t slot, std::string_view json) const {
    constexpr std::string_view no_message_found = R"("err_code":10037)";
    constexpr std::string_view data_field = R"("data":")";
    const auto has = [&](std::string_view text) { return json.find(text) != std::string_view::npos; };
    std::string value;
    if (is_reading_.at(slot) && has(data_field)) {
      const auto data = json.substr(json.find(data_field) + data_field.size());
      value = encoding::from_base64(data.substr(0, data.find('"'))).value_or("");
    } else if (is_reading_[slot] ? !has(no_message_found) : has(R"("error")") || !has(R"("seq")")) {
      throw std::runtime_error{"NATS has responded with " + std::string{json}};
    }
    options_.on_response(slot, value);
  }

  client_options options_;
  socket_set sockets_;
  std::vector<bool> is_reading_;  ///< by slot
  std::string inbox_prefix_ = "_INBOX." + std::to_string(::getpid()) + ".";
  std::size_t pongs_ = 0;
};

}  // namespace

std::unique_ptr<system_client> make_nats_client(const client_options& options) {
  return std::make_unique<nats_client>(options);
}

}  // namespace quorate::bench
