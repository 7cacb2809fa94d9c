// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/kubernetes_secrets.hpp"

#include "runtime/cli/asking.hpp"
#include "runtime/cli/descriptors.hpp"
#include "runtime/encoding/base64.hpp"

#include <nlohmann/json.hpp>

#include <cstdlib>
#include <fstream>
#include <iterator>

namespace quorate::cli {

namespace {

std::string service_account_path(const std::string& file) {
  return "/var/run/secrets/kubernetes.io/serviceaccount/" + file;
}

std::string service_account_value(const std::string& file) {
  const auto text = small_file_content(service_account_path(file));
  return text.substr(0, text.find_first_of("\r\n"));
}

endpoints kubernetes_api(std::chrono::milliseconds timeout) {
  const auto* variable = std::getenv("KUBERNETES_SERVICE_HOST");
  const auto* port = std::getenv("KUBERNETES_SERVICE_PORT");
  if (variable == nullptr || port == nullptr)
    throw std::runtime_error{"KUBERNETES_SERVICE_HOST or KUBERNETES_SERVICE_PORT is not set: "
                             "Secrets can be written only from a pod"};
  const std::string host = variable;
  credentials account;
  account.ca = service_account_path("ca.crt");
  account.authorization = "Bearer " + service_account_value("token");
  return {"https://" + (host.contains(':') ? "[" + host + "]" : host) + ":" + port, timeout, account};
}

std::runtime_error secret_error(const std::string& name, const std::string& action, const reply& response) {
  const auto body = nlohmann::json::parse(response.body, nullptr, false);
  return std::runtime_error{"the Secret " + name + " cannot be " + action + " (HTTP " +
                            std::to_string(response.status) + ")" +
                            (body.is_object() ? ": " + text_of(body, "message") : "")};
}

}  // namespace

std::string small_file_content(const std::string& path) {
  std::ifstream file{path, std::ios::binary};
  if (!file)
    throw_system_error(path + " cannot be read");
  return {std::istreambuf_iterator<char>{file}, {}};
}

kubernetes_secrets::kubernetes_secrets(std::chrono::milliseconds timeout)
    : api_(kubernetes_api(timeout)),
      collection_("/api/v1/namespaces/" + percent_encoded(service_account_value("namespace")) + "/secrets") {}

file_set kubernetes_secrets::read(const std::string& name) {
  const auto response = api_.ask({"GET", collection_ + "/" + percent_encoded(name)});
  if (response.status != 200 && response.status != 404)
    throw secret_error(name, "read", response);
  seen_[name] = response.status == 200 ? response.body : "{}";
  file_set files;
  const auto data = parse_object(seen_[name]).value("data", nlohmann::json::object());
  for (auto entry = data.begin(); entry != data.end(); ++entry) {
    auto content = encoding::from_base64(entry->get<std::string>());
    if (!content || entry.key().contains('/'))
      throw std::runtime_error{"the Secret " + name + " has the invalid entry " + entry.key()};
    files[entry.key()] = *std::move(content);
  }
  return files;
}

bool kubernetes_secrets::write(const std::string& name, const file_set& files) {
  if (!seen_.contains(name))
    static_cast<void>(read(name));
  // Sending the object back keeps its labels, and its resourceVersion makes the write conditional.
  auto secret = parse_object(seen_[name]);
  const auto is_new = secret.empty();
  auto data = nlohmann::json::object();
  for (const auto& [file, content] : files)
    data[file] = encoding::to_base64(content);
  if (secret["data"] == data)
    return false;
  secret["apiVersion"] = "v1";
  secret["kind"] = "Secret";
  secret["metadata"]["name"] = name;
  secret["data"] = std::move(data);
  request change{is_new ? "POST" : "PUT", is_new ? collection_ : collection_ + "/" + percent_encoded(name),
                 secret.dump()};
  change.fields["Content-Type"] = "application/json";
  change.repeat = repetition::harmless;
  const auto response = api_.ask(change);
  if (response.status != 200 && response.status != 201)
    throw secret_error(name, "written", response);
  seen_[name] = response.body;
  return true;
}

}  // namespace quorate::cli
