#include "base/resources/memory_budget.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace cordwood::memory_budget_test {

class CgroupMemoryLimit : public testing::Test {
 protected:
  ~CgroupMemoryLimit() override { std::filesystem::remove_all(root_); }

  void write(const std::string& path, const std::string& text) const {
    std::filesystem::create_directories(std::filesystem::path(root_ + path).parent_path());
    std::ofstream(root_ + path) << text;
  }
  std::int64_t limit() const { return cgroup_memory_limit(root_).value_or(ByteCount{-1}).value; }

 private:
  std::string root_ = testing::TempDir() + "cordwood-cgroup-memory-" + std::to_string(::getpid());
};

TEST_F(CgroupMemoryLimit, IsAbsentWithoutALimit) {
  EXPECT_EQ(limit(), -1);
  write("/proc/self/cgroup", "4:memory:/\n0::/\n");
  write("/sys/fs/cgroup/memory.max", "max\n");
  write("/sys/fs/cgroup/memory.high", "");
  write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
  EXPECT_EQ(limit(), -1);
}

TEST_F(CgroupMemoryLimit, ReadsVersion2AsAContainerSeesIt) {
  write("/proc/self/cgroup", "0::/\n");
  write("/sys/fs/cgroup/memory.max", "536870912\n");
  EXPECT_EQ(limit(), 512 * MiB);
  write("/sys/fs/cgroup/memory.high", "268435456\n");
  EXPECT_EQ(limit(), 256 * MiB);
}

TEST_F(CgroupMemoryLimit, TakesTheLowestLimitOfAllAncestors) {
  write("/proc/self/cgroup", "0::/pods/pod/broker\n");
  write("/sys/fs/cgroup/pods/pod/broker/memory.max", "max\n");
  write("/sys/fs/cgroup/pods/pod/memory.max", "300000000\n");
  write("/sys/fs/cgroup/pods/memory.max", "8000000000\n");
  write("/sys/fs/cgroup/pods/other/memory.max", "1000\n");
  EXPECT_EQ(limit(), 300'000'000);
}

TEST_F(CgroupMemoryLimit, ReadsVersion1OnAHostAndInAContainer) {
  write("/proc/self/cgroup", "5:cpu,cpuacct:/other\n4:memory:/docker/abc\n0::/\n");
  write("/sys/fs/cgroup/memory/other/memory.limit_in_bytes", "1000\n");
  write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "400000000\n");
  EXPECT_EQ(limit(), 400'000'000);
  write("/sys/fs/cgroup/memory/docker/abc/memory.limit_in_bytes", "200000000\n");
  EXPECT_EQ(limit(), 200'000'000);
}

TEST(MemoryBudget, LeavesTenOf32PartsForTheProgramAndItsState) {
  for (const int brokers : {1, 3}) {
    const MemoryBudget budget({384 * MiB}, "a test", brokers);
    const ByteCount each =
        budget.requests() + budget.responses() + budget.sessions() + budget.connections() + budget.compaction();
    EXPECT_EQ(each.value * brokers + budget.large_work()->capacity().value, 264 * MiB) << brokers;
  }
}

TEST(MemoryBudget, TieredStorageTakesThreeOfThoseTenParts) {
  const MemoryBudget budget({384 * MiB}, "a test", 3);
  EXPECT_EQ(budget.remote_reads()->capacity(), ByteCount{24 * MiB});
  EXPECT_EQ(budget.remote_uploads()->capacity(), ByteCount{12 * MiB});
}

TEST(MemoryBudget, TheSettingOverridesTheLimitsOfTheProcess) {
  EXPECT_EQ(MemoryBudget::for_process({1000 * GiB})->total(), ByteCount{1000 * GiB});
  EXPECT_LT(MemoryBudget::for_process({0})->total().value, ::sysconf(_SC_PHYS_PAGES) * ::sysconf(_SC_PAGESIZE));
}

TEST(MemoryPool, ReservationsReturnTheirBytes) {
  const auto pool = std::make_shared<MemoryPool>(ByteCount{100});
  std::optional<MemoryReservation> first = pool->try_reserve({60});
  ASSERT_TRUE(first);
  EXPECT_FALSE(pool->try_reserve({41}));
  EXPECT_FALSE(pool->try_reserve({101}));
  EXPECT_EQ(pool->rejections(), 1U) << "nobody can wait for more than the capacity";
  MemoryReservation second = pool->reserve_anyway({70});
  EXPECT_EQ(pool->used(), ByteCount{130});
  second = *std::move(first);
  EXPECT_EQ(pool->used(), ByteCount{60});
  second = {};
  EXPECT_TRUE(pool->try_reserve({100}));
  EXPECT_EQ(pool->used(), ByteCount{0});
}

}  // namespace cordwood::memory_budget_test
