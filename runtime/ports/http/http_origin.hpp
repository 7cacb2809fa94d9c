// SPDX-License-Identifier: BSD-3-Clause
// An HTTP request that is in the request channel.
#pragma once

#include "runtime/ports/gateway/request_origin.hpp"
#include "runtime/ports/http/http_routes.hpp"

#include <memory>

namespace quorate {

class http_connection;
class http_loop;

/// Turns the node's reply into the response in one slot of a connection.
class http_origin final : public request_origin {
public:
  /// Takes the functions out of `call`.
  http_origin(http_loop& loop, std::shared_ptr<http_connection> connection, std::uint64_t slot,
              http_call& call);

  void respond(request_result& result) override;
  [[nodiscard]] bool is_gone() const override;
  [[nodiscard]] bool has_hung_up() const override;
  [[nodiscard]] request_source source() const override;
  [[nodiscard]] bool authenticate(request_guard& guard) const override;
  void deny(const denial& why) override;
  [[nodiscard]] payload result_query(const client_request& command, const payload& answer) const override;
  [[nodiscard]] std::optional<payload> next_round(std::string_view answer) override;
  [[nodiscard]] bool converts(const client_reply& reply) const override;
  void convert(const client_reply& reply) override;

private:
  [[nodiscard]] http_answer response_to(const client_reply& reply) const;

  http_loop& loop_;
  std::shared_ptr<http_connection> connection_;
  std::uint64_t slot_;
  const http_page& page_;
  std::function<http_answer(std::string_view body)> answer_;  ///< instead of the page's
  next_query follow_up_;
  std::shared_ptr<stream_wait> then_;
  std::optional<secret_text> authorization_;  ///< see http_call
  bool is_from_allowed_origin_;
  std::unique_ptr<http_answer> converted_;
};

}  // namespace quorate
