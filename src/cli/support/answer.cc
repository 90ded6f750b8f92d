#include "cli/support/answer.h"

#include <poll.h>

#include <array>
#include <cerrno>
#include <cstddef>

#include "base/text/strings.h"

namespace cordwood::cli {
namespace {

// Input::read() resumes after a signal, so it would not return on Ctrl-C.
bool wait_for_answer_byte(const Session& session) {
  constexpr int kCheckIntervalMs = 100;
  pollfd input{.fd = session.in.descriptor(), .events = POLLIN, .revents = 0};
  while (input.fd >= 0 && !session.interrupted) {
    const int ready = ::poll(&input, 1, kCheckIntervalMs);
    if (ready > 0 || (ready < 0 && errno != EINTR)) break;
  }
  return !session.interrupted;
}

}  // namespace

std::optional<std::string> read_answer(Session& session) {
  constexpr std::size_t kMaxAnswerBytes = 1024;
  std::string answer;
  while (!answer.ends_with('\n') && answer.size() < kMaxAnswerBytes && wait_for_answer_byte(session)) {
    std::array<std::byte, 1> byte{};
    const Result<std::size_t> count = session.in.read(byte);
    if (!count || *count == 0) break;
    answer += as_text(byte);
  }
  if (answer.empty() || answer.size() == kMaxAnswerBytes || session.interrupted) return std::nullopt;
  return std::string(trim_characters(answer, "\r\n"));
}

}  // namespace cordwood::cli
