// The program: finds out what it was asked for, does it, and turns the outcome into an exit code.
#include <fcntl.h>

#include <cerrno>
#include <cstdio>
#include <string>
#include <variant>
#include <vector>

#include "base/clock.h"
#include "base/text/log_escape.h"
#include "base/text/strings.h"
#include "server/command_line.h"
#include "server/run_broker.h"
#include "server/run_command.h"

namespace {

int print(const std::string& text) {
  std::fputs(text.c_str(), stdout);
  return std::fflush(stdout) == 0 ? 0 : 1;
}

int complain(const cordwood::Error& error) {
  // The preflight check reports each finding on a line of its own.
  const std::string text = "cordwood: " + error.message();
  for (const std::string_view line : cordwood::split_at(text, '\n')) {
    std::fprintf(stderr, "%s\n", cordwood::escape_for_log(line).c_str());
  }
  return 1;
}

// The first files that a program opens become its standard streams when it was started without some: what is logged would then be
// written into a partition. False: nothing can stand in for them.
bool has_standard_streams() {
  for (int stream : {0, 1, 2}) {
    if (::fcntl(stream, F_GETFD) < 0 && errno == EBADF && ::open("/dev/null", O_RDWR) != stream) return false;
  }
  return true;
}

}  // namespace

int main(int argc, char** argv) {
  using namespace cordwood;
  if (!has_standard_streams()) return 1;
  SystemClock clock;
  MonotonicNs began = clock.monotonic();
  std::vector<std::string> words(argv + (argc > 0 ? 1 : 0), argv + argc);
  if (auto code = server::run_command(argc > 0 ? argv[0] : "", words)) return *code;
  auto command = server::parse_command_line(words);
  if (!command) return complain(command.error());
  if (std::holds_alternative<server::ShowHelp>(*command)) return print(server::help_text());
  if (std::holds_alternative<server::ShowVersion>(*command)) return print(server::version_line());
  auto ran = server::run_broker(std::get<server::RunBroker>(*command), clock, began);
  return ran ? *ran : complain(ran.error());
}
