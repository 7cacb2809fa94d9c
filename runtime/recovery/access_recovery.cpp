// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/access_recovery.hpp"

#include "runtime/base/secrets/passwords.hpp"
#include "runtime/storage/data_directory.hpp"
#include "runtime/storage/durable_files.hpp"
#include "runtime/storage/file_owner.hpp"

#include <print>
#include <thread>

namespace quorate::access_recovery {

namespace {

constexpr std::chrono::seconds registered_within{30};
constexpr std::size_t request_bytes_max = 1'024;

std::filesystem::path request_file_in(const std::filesystem::path& data_dir) {
  return data_dir / data_directory::access_request_file;
}

}  // namespace

status request_token(const std::filesystem::path& data_dir) {
  const auto directory = data_directory::locate(data_dir);
  std::error_code error;
  if (!std::filesystem::exists(directory / "identity", error))
    return failure{errc::bad_config, data_dir.string() + " is not a data directory, or cannot be read"};
  if (auto failed = create_files_as_owner_of(directory))
    return failed;
  const auto made = make_token();
  access::Token request;
  request.set_number(made.number);
  request.set_hash(made.hash);
  const auto file = request_file_in(directory);
  if (auto failed = durable_files{system_calls::real()}.replace(file, request.SerializeAsString()))
    return failed;
  for (const auto until = std::chrono::steady_clock::now() + registered_within;
       std::chrono::steady_clock::now() < until;) {
    if (!std::filesystem::exists(file, error) && !error) {
      std::println("{}", made.text.reveal());
      return std::nullopt;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds{50});
  }
  std::filesystem::remove(file, error);
  return failure{errc::no_quorum, "no token was registered within 30 s. The node of " + data_dir.string() +
                                      " must be running, with a majority; its log may have the reason"};
}

std::optional<access::Token> read_request(const std::filesystem::path& data_dir) {
  const auto read =
      durable_files{system_calls::real()}.read_whole(request_file_in(data_dir), request_bytes_max);
  const auto* bytes = std::get_if<std::optional<std::string>>(&read);
  access::Token request;
  if (bytes == nullptr || !*bytes || !request.ParseFromString(**bytes))
    return std::nullopt;
  access::Token token;
  token.set_number(request.number());
  token.set_hash(request.hash());
  return token;
}

void confirm_request(const std::filesystem::path& data_dir) {
  std::error_code ignored;
  std::filesystem::remove(request_file_in(data_dir), ignored);
}

}  // namespace quorate::access_recovery
