#include "base/threads/spares.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/executor.h"
#include "base/threads/bound_function.h"

namespace cordwood::spares_test {
namespace {

using Numbers = std::vector<int>;

// A new thread has no spares.
template <class Function>
void on_new_thread(Function function) {
  std::thread(function).join();
}

TEST(Spares, AReusedContainerIsEmptyAndHasTheMemoryOfTheLastOne) {
  on_new_thread([] {
    const int* memory = nullptr;
    {
      Reused<Numbers> first;
      first.assign(100, 7);
      memory = first.data();
    }
    struct Other;
    EXPECT_EQ((Reused<Numbers, Other>().capacity()), 0U);
    const Reused<Numbers> second;
    EXPECT_TRUE(second.empty());
    EXPECT_EQ(second.data(), memory);
    EXPECT_EQ(Reused<Numbers>().capacity(), 0U) << "the spare is in use";
  });
}

TEST(Spares, AThreadThatOnlyReleasesKeepsNothing) {
  on_new_thread([] {
    Numbers from_elsewhere(100);
    keep_spare(from_elsewhere);
    EXPECT_EQ(take_spare<Numbers>().capacity(), 0U);
  });
}

TEST(Spares, AThreadKeepsALimitedNumberOfBytes) {
  on_new_thread([] {
    {
      std::vector<Reused<std::string>> burst(10);
      for (std::string& text : burst) text.reserve(kMaxSpareBytes / 4);
    }
    std::size_t kept = 0;
    for (int i = 0; i < 10; ++i) kept += take_spare<std::string>().capacity() >= kMaxSpareBytes / 4 ? 1 : 0;
    EXPECT_EQ(kept, 4U);
  });
}

TEST(Spares, AValueMayOutliveTheSparesOfItsThread) {
  on_new_thread([] {
    // It is constructed before the spares, and so destroyed after them.
    thread_local std::unique_ptr<Reused<Numbers>> late;
    late = nullptr;
    late = std::make_unique<Reused<Numbers>>();
    late->resize(100);
    EXPECT_EQ(late->size(), 100U);
  });
}

TEST(Spares, ASharedObjectIsDestroyedAndItsMemoryReused) {
  on_new_thread([] {
    const auto member = std::make_shared<int>();
    auto first = make_shared_reused<std::shared_ptr<int>>(member);
    const void* const memory = first.get();
    first.reset();
    EXPECT_EQ(member.use_count(), 1);
    const auto other = std::make_shared<std::shared_ptr<int>>();  // would get that memory if it had been freed
    EXPECT_EQ(make_shared_reused<std::shared_ptr<int>>().get(), memory);
  });
}

TEST(BoundFunction, KeepsItsRulesOnAnExecutorWithoutSpecialSupport) {
  const ManualClock clock;
  ManualExecutor executor(clock);
  auto weak_owner = std::make_shared<int>();
  auto strong_owner = std::make_shared<int>();
  const std::weak_ptr<int> watched = strong_owner;
  std::string seen;
  executor.post_bound(BoundFunction::weak(weak_owner, [&] { seen += "weak"; }));
  executor.post_bound(
      BoundFunction::strong(std::move(strong_owner), [&] { seen += watched.expired() ? "gone" : "alive"; }));
  weak_owner.reset();
  executor.run_ready();
  EXPECT_EQ(seen, "alive");
  EXPECT_TRUE(watched.expired());
}

}  // namespace
}  // namespace cordwood::spares_test
