#include "offline/progress.h"

#include <algorithm>

#include "datadir/rendering.h"

namespace cordwood::offline {
namespace {

constexpr std::string_view kClearLine = "\r\x1b[K";

}  // namespace

Progress::Progress(cli::Session& session, std::string_view what, ByteCount total)
    : session_(session),
      what_(what),
      total_(total),
      shown_(session.err.is_terminal()),
      started_(session.clock.monotonic()),
      last_(started_) {}

Progress::~Progress() {
  clear();
}

void Progress::clear() {
  if (!visible_) return;
  session_.err.write_verbatim(kClearLine);
  visible_ = false;
}

void Progress::advance(ByteCount by) {
  done_ += by;
  if (!shown_) return;
  constexpr DurationNs kInterval{250'000'000};
  const MonotonicNs now = session_.clock.monotonic();
  if (now - last_ < kInterval) return;
  last_ = now;
  const double seconds = static_cast<double>((now - started_).value) / 1e9;
  const double rate = static_cast<double>(done_.value) / seconds;
  const double left = rate > 0 ? static_cast<double>((total_ - done_).value) / rate : 0;
  session_.err.write_verbatim(kClearLine);
  session_.err.print("{}: {} of {}, {}/s, {:.0f} s left", what_, human_size(done_), human_size(total_),
                     human_size({static_cast<std::int64_t>(rate)}), std::max(0.0, left));
  session_.err.flush();
  visible_ = true;
}

}  // namespace cordwood::offline
