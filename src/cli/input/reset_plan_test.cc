#include "cli/input/reset_plan.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "cli/input/csv.h"

namespace cordwood::cli::reset_plan_test {
namespace {

// Returns the plan as text, or the error message.
std::string plan_of(std::string_view text, const std::set<std::string>& groups = {"g"},
                    GroupSelection selection = GroupSelection::named) {
  const TopicCatalog topics{{{"orders", 2}, {"2024", 1}}};
  const auto plan = make_reset_plan({"f", std::string(text)}, topics, groups, selection);
  if (!plan) return plan.error().message;
  std::string out;
  for (const auto& [group, offsets] : plan->offsets) {
    for (const auto& [partition, offset] : offsets)
      out += fmt::format("{}/{}={} ", group, partition.to_string(), offset);
  }
  return out + plan->warning;
}

TEST(ResetPlan, AcceptsEveryClearForm) {
  for (const char* text : {
           "orders,0,4\norders,1,1234",
           "\norders,0,4\n \n,,\norders,1,1234\n\n",
           "orders;0;4\norders;1;1.234,00\n;;\n",
           "orders\t0\t4\t\norders\t1\t1\u00A0234\n",
           "orders, 0, 4\n\u00A0orders ,\t1 , 1234\u00A0\n",
           "orders,0,4,\norders,1,1234,,\n",
           ",orders,0,4\n,orders,1,1234\n",
           "orders,0.0,4.0\norders,1,\"1,234\"\n",
           "orders:0:4\norders:1:1234\n",
           "orders,0,4\norders;1;1234\n",
           "\"orders\",\"0\",\"4\"\n'orders',=\"1\",\u201C1234\u201D\n",
           "\"topic,offset,partition\"\n\"orders,4,0\"\n\"orders,1234,1\"\n",
           "orders,0,4;;\norders,1,1234;;\n",
           "sep=^\norders^0^4\norders^1^1234\n",
           "g,orders,0,4\ng,orders,1,1234\n",
           "orders,0,4\norders,1,1234\norders,0,4.0\n",
           "# before the upgrade\norders,0,4\n#orders,1,9\norders,1,1234\n",
           "Offsets of orders in 2024\n\norders,0,4\norders,1,1234\n",
           "Report,,\nRows,2\nTopic,Partition,Offset\n,-,-\norders,0,4\norders,1,1234\n",
           "topic,partition,offset\norders,0,4\ntopic,partition,offset\norders,1,1234\n",
           "Offset,Partition,Topic,Group\n4,0,orders,g\n1234,1,orders,g\n",
           "# topic,offset,partition\norders,4,0\norders,1234,1\n",
           ",topic,partition,offset\n0,orders,0,4\n1,orders,1,1234\n",
           "topic,partition,current offset,new offset,note\norders,0,9,4,\"a, b\"\norders,1,9,1234\n",
           "topic,partition,offset,note\norders,0,4,\"was \"\"\norders,0,9\"\norders,1,1234\n",
           "topic,partition,offset,note\norders,0,4,\"stray\norders,1,1234,\"quoted\"\n",
           "Gruppe;Thema;Partition;Offset\ng;orders;0;4\ng;orders;1;1234\n",
           "Thema;Partition;Versatz\norders;0;4\norders;1;1234\n",
           "\nGROUP  TOPIC   PARTITION  NEW-OFFSET\ng      orders  0          4\ng      orders  1          1234\n",
           "| topic | partition | offset |\n|---|---|---|\n| orders | 0 | 4 |\n| orders | 1 | 1234 |\n",
       }) {
    EXPECT_EQ(plan_of(text), "g/orders-0=4 g/orders-1=1234 ") << text;
  }
  EXPECT_EQ(plan_of("2024,0,4"), "g/2024-0=4 ");
}

TEST(ResetPlan, NamesTheLineAndTheCause) {
  const std::pair<std::string, std::string_view> cases[] = {
      {"", "f line 1: the file has no rows."},
      {"topic,partition,offset\n", "f line 1: the file has no rows."},
      {"orders,0,4\nTotal,1,5\n", R"(f line 2: topic "Total" does not exist.)"},
      {"\"Two\nlines\"\nORDERS,0,4\n", R"(f line 3: topic "ORDERS" does not exist. Did you mean "orders"?)"},
      {"orders,2,4\n", R"(f line 1: topic "orders" has no partition 2. Its last partition is 1.)"},
      {"orders,-1,4\n", R"(f line 1: topic "orders" has no partition -1.)"},
      {"orders,4294967296,4\n", R"(f line 1: topic "orders" has no partition 4294967296.)"},
      {"orders,0,4\n\norders,0,5\n", "f line 3: the offset of orders-0 is 5 here but 4 on line 1."},
      {"orders,0,1.234\n", R"(f line 1: the offset "1.234" is ambiguous)"},
      {"orders;0;1,234\n", R"(f line 1: the offset "1,234" is ambiguous)"},
      {"orders,0,1.23E+11\n", R"(f line 1: the offset "1.23E+11" omits its last digits)"},
      {"orders,0,1,234\n", R"(f line 1: "orders,0,1,234" has a column after the offset.)"},
      {"orders,0,4\norders,1,1,234\n", R"(f line 2: "orders,1,1,234" has 4 columns, but line 1 has 3.)"},
      {"topic,partition,offset\norders,1,1,234\n", R"(f line 2: "orders,1,1,234" has 4 columns, but line 1 has 3.)"},
      {"orders,0,4\nThe end\n", R"(f line 2: "The end" has 1 column, but line 1 has 3.)"},
      {"orders,1,5\n#N/A,0,4\n", R"(f line 2: "#N/A" is the error value of a spreadsheet formula.)"},
      {"#BEZUG!;orders;0;4\ng;orders;1;5\n", R"(f line 1: "#BEZUG!" is the error value)"},
      // A mistyped first row must not pass for a title.
      {"orders,0\norders,1,4\n", R"(f line 1: "orders,0" has 2 columns.)"},
      {"ordrs,0\norders,1,4\n", R"(f line 1: "ordrs,0" has 2 columns.)"},
      {"orders 0\norders,1,4\n", R"(f line 1: "orders 0" has 1 column.)"},
      {"orders,,4\norders,1,4\n", "f line 1: the partition is missing"},
      {"orders,0,n/a\norders,1,4\n", R"(f line 1: the offset "n/a" is not a whole number.)"},
      {"orders,x,y\norders,1,4\n", R"(f line 1: the partition "x" is not a whole number.)"},
      {"orders,0,x\ntopic,partition,offset\norders,1,4\n", R"(f line 1: the offset "x" is not a whole number.)"},
      {"topic,partition,offset\norders,,\norders,1,4\n", "f line 2: the partition is missing"},
      {"topic,partition,lag\norders,0,4\n", "f line 1: the header has no offset column."},
      {"topic,partition,current-offset,log-end-offset\norders,0,4,5\n", R"(f line 1: both "current-offset" and)"},
      {"Thema;Versatz;Partition\norders;1;0\n", "f line 1: the order of the columns is unclear."},
      {"Gruppe;Topic;Partition;Offset\nh;orders;0;4\n", R"(f line 2: this row is for group "h", and no row is)"},
      {std::string(100'000, ','), "f line 1: the line is longer than"},
  };
  for (const auto& [text, message] : cases) EXPECT_TRUE(plan_of(text).starts_with(message)) << plan_of(text);
}

TEST(ResetPlan, SelectsRowsByGroup) {
  const std::string_view text = "g,orders,0,4\nh,orders,0,5\n";
  EXPECT_EQ(plan_of(text, {"g", "h"}), "g/orders-0=4 h/orders-0=5 ");
  EXPECT_EQ(plan_of(text), R"(g/orders-0=4 f line 2: skipping 1 row for groups that are not selected, such as "h".)");
  EXPECT_EQ(plan_of(text, {"g", "h", "i"}, GroupSelection::all), "g/orders-0=4 h/orders-0=5 ");
  EXPECT_TRUE(plan_of(text, {"g", "i"}).contains(R"(no row is for group "i")"));
  EXPECT_TRUE(plan_of(text, {}, GroupSelection::all).starts_with(R"(f line 1: group "g" does not exist)"));
  EXPECT_TRUE(plan_of("orders,0,4", {"g", "h"}).starts_with("f line 1: the row names no group"));
}

// Observed with CsvUtils of Kafka 4.4.0.
TEST(ResetPlan, ExportQuotesAsKafkaDoes) {
  std::string accents;
  for (int i = 0; i < 24; ++i) accents += "\u00E9";
  for (const std::string& bare : std::vector<std::string>{"", "a-b.c_d", "=A1", "a;b", std::string(24, 'x'), accents}) {
    EXPECT_EQ(to_csv_cell(bare), bare);
  }
  for (const std::string& quoted : std::vector<std::string>{"=1+1", "a b", "#a", "a\\b", std::string(25, 'x')}) {
    EXPECT_EQ(to_csv_cell(quoted), '"' + quoted + '"');
    EXPECT_EQ(plan_of(to_csv_cell(quoted) + ",\"orders\",0,4\n\n", {quoted}), quoted + "/orders-0=4 ");
  }
}

TEST(ResetPlan, ReadsEveryGroupNameThatExportWrites) {
  for (const std::string group :
       {"a,b", "a;b", "a\nb", "a b", " a", "\"a\"", "a\"b", "'a'", "#a", "group", "12", "\u00E9"}) {
    EXPECT_EQ(plan_of(to_csv_cell(group) + ",orders,0,4\n\n", {group}), group + "/orders-0=4 ");
  }
}

}  // namespace
}  // namespace cordwood::cli::reset_plan_test
