// serve DIRECTORY: runs a broker on a free port and prints its address. When its input ends, it prints the topic
// "greetings".
#include <cordwood/cordwood.h>

#include <iostream>
#include <limits>

cordwood::Result<void> run(const char* directory) {
  const cordwood::EmbeddedBroker broker = TRY(cordwood::EmbeddedBroker::start(directory));
  const cordwood::Log log = TRY(broker.open_log("greetings"));
  TRY(log.append({.value = "hello from the host program"}));
  std::cout << broker.bootstrap_servers() << '\n' << std::flush;

  std::cin.ignore(std::numeric_limits<std::streamsize>::max());
  for (const auto& record : log.read()) {
    if (!record) return record.error();
    std::cout << record->value.value_or("-") << '\n';
  }
  return broker.close();
}

int main(int argc, char** argv) {
  const cordwood::Result<void> result = run(argc > 1 ? argv[1] : "data");
  if (!result) std::cerr << result.error().message() << '\n';
  return result ? 0 : 1;
}
