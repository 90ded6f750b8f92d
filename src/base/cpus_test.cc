#include "base/cpus.h"

#include <gtest/gtest.h>
#include <sched.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <thread>

namespace cordwood::cpus_test {

class CgroupCpuLimit : public testing::Test {
 protected:
  ~CgroupCpuLimit() override { std::filesystem::remove_all(root_); }

  void write(const std::string& path, const std::string& text) const {
    std::filesystem::create_directories(std::filesystem::path(root_ + path).parent_path());
    std::ofstream(root_ + path) << text;
  }
  int limit() const { return cgroup_cpu_limit(root_, 64); }

 private:
  std::string root_ = testing::TempDir() + "cordwood-cgroup-" + std::to_string(::getpid());
};

TEST_F(CgroupCpuLimit, IsUnlimitedWithoutAQuota) {
  EXPECT_EQ(limit(), 64);
  write("/proc/self/cgroup", "0::/\n");
  write("/sys/fs/cgroup/cpu.max", "max 100000\n");
  EXPECT_EQ(limit(), 64);
}

TEST_F(CgroupCpuLimit, RoundsUp) {
  write("/proc/self/cgroup", "0::/\n");
  write("/sys/fs/cgroup/cpu.max", "150000 100000\n");
  EXPECT_EQ(limit(), 2);
  write("/sys/fs/cgroup/cpu.max", "10000 100000\n");
  EXPECT_EQ(limit(), 1);
}

TEST_F(CgroupCpuLimit, TakesTheSmallestQuotaOfAllAncestors) {
  write("/proc/self/cgroup", "0::/pods/broker\n");
  write("/sys/fs/cgroup/pods/broker/cpu.max", "800000 100000\n");
  write("/sys/fs/cgroup/pods/cpu.max", "300000 100000\n");
  EXPECT_EQ(limit(), 3);
}

TEST_F(CgroupCpuLimit, ReadsVersion1AsAContainerSeesIt) {
  write("/proc/self/cgroup", "5:cpuset:/docker/abc\n4:cpu,cpuacct:/docker/abc\n");
  write("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "400000\n");
  write("/sys/fs/cgroup/cpu/cpu.cfs_period_us", "100000\n");
  EXPECT_EQ(limit(), 4);
}

TEST(AvailableCpus, FollowsTheAffinityMask) {
  std::thread([] {
    cpu_set_t one;
    CPU_ZERO(&one);
    CPU_SET(::sched_getcpu(), &one);
    ASSERT_EQ(::sched_setaffinity(0, sizeof(one), &one), 0);
    EXPECT_EQ(available_cpus(), 1);
  }).join();
}

}  // namespace cordwood::cpus_test
