#include "command/session.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <ctime>

#include "base/text/log_escape.h"

namespace cordwood::cli {
namespace {

// Keeps line feeds and tabs, which lay out the output.
std::string escape_for_terminal(std::string_view text) {
  std::string escaped;
  while (true) {
    const std::size_t end = text.find_first_of("\n\t");
    escaped += escape_for_log(text.substr(0, end));
    if (end == std::string_view::npos) return escaped;
    escaped += text[end];
    text.remove_prefix(end + 1);
  }
}

}  // namespace

void Output::write(std::string_view text) {
  if (text.size() >= kPiece) {
    flush();
    send(text);
    return;
  }
  pending_ += text;
  if (pending_.size() >= kPiece) flush();
}

void Output::write_verbatim(std::string_view text) {
  flush();
  if (!failed_) failed_ = !deliver(text);
}

std::string Output::one_line(std::string_view text) const {
  return is_terminal() ? escape_for_log(text) : std::string(text);
}

void Output::flush() {
  if (!pending_.empty()) send(pending_);
  pending_.clear();
}

void Output::send(std::string_view text) {
  if (failed_) return;
  failed_ = is_terminal() ? !deliver(escape_for_terminal(text)) : !deliver(text);
}

DescriptorOutput::DescriptorOutput(int fd) : fd_(fd), is_terminal_(::isatty(fd) == 1) {}

bool DescriptorOutput::deliver(std::string_view text) {
  while (!text.empty()) {
    ssize_t written = ::write(fd_, text.data(), text.size());
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) {
      failure_ = written < 0 ? errno : EIO;
      return false;
    }
    text.remove_prefix(static_cast<std::size_t>(written));
  }
  return true;
}

std::size_t DescriptorOutput::columns() const {
  winsize size{};
  if (::ioctl(fd_, TIOCGWINSZ, &size) != 0 || size.ws_col == 0) return 80;
  return size.ws_col;
}

Result<std::size_t> DescriptorInput::read(MutableBytesView into) {
  for (;;) {
    ssize_t got = ::read(fd_, into.data(), into.size());
    if (got >= 0) return static_cast<std::size_t>(got);
    if (errno != EINTR) return system_error("read from standard input", errno);
  }
}

bool DescriptorInput::is_terminal() const { return ::isatty(fd_) == 1; }

Result<std::size_t> MemoryInput::read(MutableBytesView into) {
  std::size_t count = std::min(into.size(), text_.size() - position_);
  std::memcpy(into.data(), text_.data() + position_, count);
  position_ += count;
  return count;
}

std::string log_time(TimestampMs time) {
  std::time_t seconds = time.value / 1000;
  std::tm local{};
  ::localtime_r(&seconds, &local);
  return fmt::format("{:04}-{:02}-{:02} {:02}:{:02}:{:02},{:03}", local.tm_year + 1900, local.tm_mon + 1, local.tm_mday, local.tm_hour,
                     local.tm_min, local.tm_sec, time.value % 1000);
}

void log_line(Session& session, Level level, std::string_view text) {
  while (text.ends_with(' ') || text.ends_with('\n')) text.remove_suffix(1);
  session.err.print("[{}] {} {}\n", log_time(session.clock.now()), level == Level::warn ? "WARN" : "ERROR", text);
}

}  // namespace cordwood::cli
