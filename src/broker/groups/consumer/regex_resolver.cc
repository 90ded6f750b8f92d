#include "broker/groups/consumer/regex_resolver.h"

#include <algorithm>
#include <utility>

#include "base/regex/re2j_pattern.h"

namespace cordwood::broker::groups::consumer {

// One task at a time works on a job, and each task handles its last remaining expression.
struct RegexResolver::Job {
  std::vector<std::string> remaining;
  std::shared_ptr<const metadata::Image> image;
  TopicFilter may_describe;
  Done done;
  std::vector<RegexMatches> results;

  std::optional<std::vector<std::string>> match(const Clock& clock, DurationMs budget) const {
    const auto pattern = Re2jPattern::parse(remaining.back());
    if (!pattern) return std::nullopt;
    std::vector<std::string_view> names;
    for (const auto& [name, topic] : image->topics) names.emplace_back(name);
    const auto selected = pattern->select(names, clock, budget);
    if (!selected) return std::nullopt;
    std::vector<std::string> topics;
    for (const std::size_t index : *selected) {
      if (!may_describe || may_describe(names[index])) topics.emplace_back(names[index]);
    }
    return topics;
  }

  void finish_expression(std::optional<std::vector<std::string>> topics) {
    results.push_back({std::move(remaining.back()), std::move(topics)});
    remaining.pop_back();
  }
};

void RegexResolver::resolve(std::vector<std::string> regexes, std::shared_ptr<const metadata::Image> image,
                            TopicFilter may_describe, Done done) {
  if (++job_count_ > kMaxJobs) regexes.clear();
  continue_job(
      std::make_shared<Job>(Job{std::move(regexes), std::move(image), std::move(may_describe), std::move(done), {}}));
}

std::optional<std::int64_t> RegexResolver::version_with_new_topics() const {
  const MutexLock lock(mu_);
  return version_with_new_topics_;
}

void RegexResolver::note_new_topics(const metadata::Image& image) {
  const std::int64_t version = image.next_offset.value - 1;
  const MutexLock lock(mu_);
  version_with_new_topics_ = std::max(version, version_with_new_topics_.value_or(version));
}

void RegexResolver::continue_job(const std::shared_ptr<Job>& job) {
  if (job->remaining.empty()) {
    --job_count_;
    return job->done(std::move(job->results));
  }
  pool_.post(this, [self = shared_from_this(), job] { self->try_quickly(job); });
}

void RegexResolver::try_quickly(const std::shared_ptr<Job>& job) {
  if (auto topics = job->match(clock_, kQuickBudget)) {
    job->finish_expression(std::move(topics));
  } else if (const std::optional<MonotonicNs> turn = reserve_slow_turn()) {
    // Waiting in the timers instead of the pool means that a shutdown does not wait for slow expressions.
    timers_.schedule(*turn, [self = shared_from_this(), job] {
      self->pool_.post(&self->mu_, [self, job] { self->try_slowly(job); });
    });
    return;
  } else {
    job->remaining.pop_back();
  }
  continue_job(job);
}

void RegexResolver::try_slowly(const std::shared_ptr<Job>& job) {
  job->finish_expression(job->match(clock_, Re2jPattern::kDefaultBudget));
  continue_job(job);
}

std::optional<MonotonicNs> RegexResolver::reserve_slow_turn() {
  const MonotonicNs now = clock_.monotonic();
  const MutexLock lock(mu_);
  const MonotonicNs turn = std::max(now, next_slow_turn_.value_or(now));
  if (turn > now + to_ns(kMaxSlowWait)) return std::nullopt;
  next_slow_turn_ = turn + to_ns(kSlowTurn);
  return turn;
}

}  // namespace cordwood::broker::groups::consumer
