#include "protocol/request_queue.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>
#include <sstream>
#include <string>
#include <variant>

#include "base/random.h"

namespace cordwood::protocol::request_queue_test {
namespace {

using State = RequestQueue::State;

ByteVector frame_of(std::int16_t api_key) {
  ByteVector frame(8);
  store_be<std::int16_t>(MutableBytesView(frame), 0, api_key);
  return frame;
}

Payload response_to(std::uint64_t sequence) {
  return {{to_vector(as_bytes(std::to_string(sequence)))}};
}

// Pops the responses that may leave, and returns them one after the other.
std::string send_responses(RequestQueue& queue) {
  std::string sent;
  while (const Payload* response = queue.next_response()) {
    const std::string text(as_text(std::get<ByteVector>(response->pieces.at(0))));
    EXPECT_EQ(std::to_string(queue.pop_response()), text);
    sent += text;
  }
  return sent;
}

// A script starts requests of API 0. A number in it is a sequence number, or milliseconds.
struct Case {
  const char* script;
  State state;
  const char* sent = "";
};

constexpr Case kCases[] = {
    {"", State::idle},
    {"start", State::busy},
    {"start respond 1", State::idle, "1"},
    {"start nothing 1", State::idle},
    {"start respond 1 respond 1 fail 1", State::idle, "1"},
    // The pipelining rule.
    {"start allow 1", State::pipelining},
    {"start allow 1 start", State::busy},
    {"start allow 1 start allow 2", State::pipelining},
    {"start allow 1 start allow_other 2", State::busy},
    {"start allow 1 start respond 1", State::busy, "1"},
    {"start allow 1 start respond 2", State::busy},
    {"start allow 1 start respond 2 allow 2", State::busy},
    {"start allow 1 start allow 2 respond 2", State::pipelining},
    {"start allow 1 start nothing 2", State::pipelining},
    {"start allow 1 start allow 2 start respond 3 nothing 2 respond 1", State::idle, "13"},
    // Logins.
    {"needs_login", State::idle},
    {"needs_login start allow 1", State::busy},
    {"needs_login start log_in respond 1 start allow 2", State::pipelining, "1"},
    // Pauses.
    {"start mute 10 respond 1", State::muted, "1"},
    {"start allow 1 mute 10", State::muted},
    {"start mute 10 mute 5 respond 1 wait 9", State::muted, "1"},
    {"start mute 5 mute 10 respond 1 wait 10", State::idle, "1"},
    // A failure.
    {"start fail 1", State::failed},
    {"start mute 10 fail 1", State::failed},
    {"start allow 1 start fail 2", State::closing},
    {"start allow 1 start allow 2 fail 2", State::closing},
    {"start allow 1 start allow 2 start respond 3 fail 2 respond 1", State::failed, "1"},
    {"start allow 1 start fail 1 respond 2", State::failed},
    // The last request.
    {"start allow 1 close_after 1", State::closing},
    {"start close_after 1 respond 1", State::finished, "1"},
    {"start close_after 1 nothing 1", State::finished},
    {"start close_after 1 fail 1", State::failed},
    {"start allow 1 start close_after 1 fail 2 respond 1", State::finished, "1"},
};

TEST(RequestQueue, ReachesEachStateAsItsScriptSays) {
  for (const Case& each : kCases) {
    SCOPED_TRACE(each.script);
    ManualClock clock;
    RequestQueue queue(clock);
    std::string sent;
    std::istringstream script(each.script);
    const auto number = [&script] {
      std::int32_t value = 0;
      script >> value;
      return value;
    };
    for (std::string word; script >> word; sent += send_responses(queue)) {
      if (word == "start") {
        ASSERT_TRUE(queue.may_start(frame_of(0)));
        queue.start();
      } else if (word == "respond") {
        const std::uint64_t sequence = number();
        queue.respond(sequence, response_to(sequence));
      } else if (word == "nothing") {
        queue.respond_nothing(number());
      } else if (word == "fail") {
        queue.fail(number(), "failed");
      } else if (word == "close_after") {
        queue.close_after(number(), "finished");
      } else if (word == "allow" || word == "allow_other") {
        queue.allow_pipelining(number(), word == "allow" ? 0 : 1);
      } else if (word == "mute") {
        queue.mute({number()});
      } else if (word == "wait") {
        clock.advance({number()});
      } else {
        ASSERT_TRUE(word == "needs_login" || word == "log_in");
        queue.set_login(word == "log_in" ? RequestQueue::Login::done : RequestQueue::Login::pending);
      }
    }
    ASSERT_EQ(queue.state(), each.state);
    EXPECT_EQ(sent, each.sent);
    EXPECT_EQ(queue.may_start(frame_of(0)), each.state == State::idle || each.state == State::pipelining);
    EXPECT_EQ(queue.may_start(frame_of(1)), each.state == State::idle);
    EXPECT_EQ(queue.may_start(ByteVector(1)), each.state == State::idle);
    if (each.state == State::failed || each.state == State::finished) {
      EXPECT_EQ(queue.close_reason(), each.state == State::failed ? "failed" : "finished");
    }
  }
}

TEST(RequestQueue, HoldsALimitedNumberOfRequests) {
  const ManualClock clock;
  RequestQueue queue(clock);
  std::size_t started = 0;
  for (; started < 100 && queue.may_start(frame_of(0)); ++started) queue.allow_pipelining(queue.start(), 0);
  EXPECT_EQ(started, RequestQueue::kMaxRequests);
  queue.respond_nothing(1);
  EXPECT_TRUE(queue.may_start(frame_of(0)));
}

// What the handlers of one connection have done, and what its client has seen.
class History {
 public:
  explicit History(std::uint64_t seed) : random_(seed) {}

  void step() {
    if (random_.below(3) == 0) return try_to_start();
    if (requests_.empty()) return;
    // This may be a request that has ended, whose calls must change nothing.
    const std::uint64_t sequence = requests_.size() - random_.below(std::min<std::size_t>(requests_.size(), 4));
    Request& request = requests_[sequence - 1];
    const bool is_running = request.outcome == Outcome::none;
    const std::uint64_t choice = random_.below(100);
    if (choice < 55) {
      queue_.allow_pipelining(sequence, request.api_key);
      request.allows = request.allows || is_running;
    } else if (choice < 90) {
      queue_.respond(sequence, response_to(sequence));
      if (is_running) request.outcome = Outcome::response;
    } else if (choice < 99) {
      queue_.respond_nothing(sequence);
      if (is_running) request.outcome = Outcome::nothing;
    } else {
      queue_.fail(sequence, "failed");
      if (is_running) request.outcome = Outcome::failure;
    }
    check_responses();
  }

  int overlaps = 0;

 private:
  enum class Outcome : std::uint8_t { none, response, nothing, failure };
  struct Request {
    std::int16_t api_key = 0;
    bool allows = false;
    Outcome outcome = Outcome::none;
  };

  void try_to_start() {
    const std::int16_t api_key = random_.below(5) == 0 ? 1 : 0;
    bool may_start = true;
    std::size_t unseen = 0;
    for (std::size_t i = seen_; i < requests_.size(); ++i) {
      const Request& earlier = requests_[i];
      if (earlier.outcome == Outcome::nothing) continue;
      ++unseen;
      may_start = may_start && earlier.outcome != Outcome::failure && earlier.allows && earlier.api_key == api_key;
    }
    may_start = may_start && unseen < RequestQueue::kMaxRequests;
    ASSERT_EQ(queue_.may_start(frame_of(api_key)), may_start);
    if (!may_start) return;
    requests_.push_back({api_key});
    ASSERT_EQ(queue_.start(), requests_.size());
    overlaps += unseen > 0 ? 1 : 0;
  }

  // The client sees every response up to the first request that is running or has failed, in order.
  void check_responses() {
    std::string expected;
    for (; seen_ < requests_.size(); ++seen_) {
      const Outcome outcome = requests_[seen_].outcome;
      if (outcome == Outcome::none || outcome == Outcome::failure) break;
      if (outcome == Outcome::response) expected += std::to_string(seen_ + 1);
    }
    ASSERT_EQ(send_responses(queue_), expected);
    ASSERT_EQ(queue_.state() == State::failed,
              seen_ < requests_.size() && requests_[seen_].outcome == Outcome::failure);
  }

  SeededRandom random_;
  ManualClock clock_;
  RequestQueue queue_{clock_};
  std::deque<Request> requests_;
  std::size_t seen_ = 0;  // the client knows the outcomes of so many
};

TEST(RequestQueue, StartsARequestEarlyOnlyIfAllUnseenOnesAllowIt) {
  int overlaps = 0;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    History history(seed);
    for (int step = 0; step < 300; ++step) ASSERT_NO_FATAL_FAILURE(history.step());
    overlaps += history.overlaps;
  }
  EXPECT_GT(overlaps, 200);
}

}  // namespace
}  // namespace cordwood::protocol::request_queue_test
