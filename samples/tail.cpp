// SPDX-License-Identifier: BSD-3-Clause
// Prints what happens to all keys with a prefix, whichever nodes come and go.
//
//   build/release/samples/tail -K certs/curl.conf --endpoints 127.0.0.1:8101,127.0.0.1:8102 config/

#include <quorate/client.hpp>

#include <CLI/CLI.hpp>

#include <future>
#include <iostream>

/// Keeps a record on one line, and control characters away from the terminal.
std::string escaped(std::string_view text) {
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const auto byte = static_cast<unsigned char>(text[i]);
    const auto c1_control =
        byte == 0xc2 && i + 1 < text.size() && static_cast<unsigned char>(text[i + 1]) < 0xa0;
    if (c1_control)
      out += "\\u00" + quorate::encoding::to_hex(text.substr(++i, 1));
    else if (byte < ' ' || byte == 0x7f || byte == '\\')
      out += "\\x" + quorate::encoding::to_hex(text.substr(i, 1));
    else
      out += text[i];
  }
  return out;
}

int main(int argc, char** argv) try {
  CLI::App app{"Print the changes to the keys with a prefix."};
  quorate::connection_settings settings;
  quorate::add_connection_flags(app, settings);
  std::string prefix;
  app.add_option("prefix", prefix);
  app.add_option("peers", settings.nodes, "The same as --nodes");
  CLI11_PARSE(app, argc, argv);
  quorate::client cluster{quorate::client_options::from(settings)};
  quorate::kv store{cluster};
  std::promise<std::string> end;
  const auto print = [](const quorate::kv_watch::events& now) {
    for (const auto& event : now.list)
      if (event.type() == quorate::kvs::msg::Event::PUT)
        std::cout << now.revision << " " << escaped(event.kv().key()) << " = " << escaped(event.kv().value())
                  << std::endl;
      else
        std::cout << now.revision << " " << escaped(event.kv().key()) << " is deleted" << std::endl;
  };
  const auto watch =
      store.watch(prefix, print, [&](const quorate::failure& why) { end.set_value(why.message); });
  throw std::runtime_error{end.get_future().get()};
} catch (const std::exception& e) {
  std::cerr << "tail: " << e.what() << "\n";
  return 1;
}
