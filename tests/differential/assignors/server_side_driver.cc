// Runs our server-side assignors and our RE2/J patterns. server_side.py describes the input and output.
#include <fmt/format.h>

#include <algorithm>
#include <iostream>
#include <numeric>
#include <span>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/regex/re2j_pattern.h"
#include "base/text/strings.h"
#include "broker/groups/assignors/assignor.h"
#include "broker/groups/share/simple_assignor.h"

namespace {
using namespace cordwood;
using namespace cordwood::broker::groups::assignors;
using Words = std::vector<std::string_view>;

Words items(std::string_view text, char separator) {
  return text == "-" ? Words() : split_at(text, separator);
}

int number(std::string_view text) {
  return std::stoi(std::string(text));
}

// Owns the data that a MemberSpec points to.
struct Member {
  std::string id;
  std::string instance_id;
  std::vector<std::uint32_t> topics;
  Assignment target;
};

Member parse_member(const Words& words) {
  Member member{std::string(words[1]), std::string(words[2]), {}, {}};
  for (const std::string_view index : items(words[3], ',')) member.topics.push_back(number(index));
  for (const std::string_view entry : items(words[4], ';')) {
    const Words parts = split_at(entry, ':');
    TopicPartitions& held = member.target.emplace_back(Uuid::parse(parts[0]).value());
    for (const std::string_view partition : items(parts[1], ',')) held.partitions.push_back(number(partition));
  }
  std::ranges::sort(member.target, {}, &TopicPartitions::topic_id);
  return member;
}

// All partitions count as initialized.
std::vector<Assignment> assign_share_group(const GroupSpec& group) {
  std::vector<TopicPartitions> topics;
  for (const auto& [id, partition_count] : group.topics) {
    std::vector<std::int32_t>& partitions = topics.emplace_back(id).partitions;
    partitions.resize(static_cast<std::size_t>(partition_count));
    std::iota(partitions.begin(), partitions.end(), 0);
  }
  return broker::groups::share::assign_simple(group.subscription_type, topics, group.members);
}

std::string assignment_line(const Words& words, const std::vector<TopicSpec>& topics,
                            const std::vector<Member>& members) {
  GroupSpec group{words[2] == "homogeneous" ? SubscriptionType::homogeneous : SubscriptionType::heterogeneous, topics};
  for (const Member& member : members) {
    group.members.push_back({member.id, std::nullopt, member.topics, &member.target});
    if (member.instance_id != "-") group.members.back().instance_id = member.instance_id;
  }
  const std::vector<Assignment> assignments =
      words[1] == "simple" ? assign_share_group(group) : assign(find_assignor(words[1]).value(), group);
  std::string line;
  for (std::size_t member = 0; member < members.size(); ++member) {
    line += members[member].id + "=";
    for (std::size_t topic = 0; topic < topics.size(); ++topic) {
      const auto held = std::ranges::find(assignments[member], topics[topic].id, &TopicPartitions::topic_id);
      if (held == assignments[member].end()) continue;
      for (const std::int32_t partition : held->partitions) line += fmt::format("{}:{} ", topic, partition);
    }
  }
  return line;
}

std::string match_line(const Words& words) {
  const auto pattern = Re2jPattern::parse(words[1]);
  if (!pattern) return pattern.error().message();
  const auto selected = pattern->select(std::span(words).subspan(2), ManualClock());
  if (!selected) return "gave up";
  std::string line = "matches";
  for (const std::size_t index : *selected) line += fmt::format(" {}", index);
  return line;
}

}  // namespace

int main() {
  std::vector<TopicSpec> topics;
  std::vector<Member> members;
  for (std::string line; std::getline(std::cin, line);) {
    const Words words = split_at(line, ' ');
    if (words[0] == "topic") {
      topics.push_back({Uuid::parse(words[1]).value(), number(words[2])});
    } else if (words[0] == "member") {
      members.push_back(parse_member(words));
    } else if (words[0] == "assign") {
      std::cout << assignment_line(words, topics, members) << '\n';
      topics.clear();
      members.clear();
    } else {
      std::cout << match_line(words) << '\n';
    }
  }
}
