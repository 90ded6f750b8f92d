// Runs the server-side assignors of Apache Kafka, and RE2/J. server_side.py describes the input and
// output.
import com.google.re2j.Pattern;
import com.google.re2j.PatternSyntaxException;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.coordinator.group.api.assignor.PartitionAssignor;
import org.apache.kafka.coordinator.group.api.assignor.SubscribedTopicDescriber;
import org.apache.kafka.coordinator.group.api.assignor.SubscriptionType;
import org.apache.kafka.coordinator.group.assignor.RangeAssignor;
import org.apache.kafka.coordinator.group.assignor.SimpleAssignor;
import org.apache.kafka.coordinator.group.assignor.UniformAssignor;
import org.apache.kafka.coordinator.group.generated.ConsumerGroupTargetAssignmentMemberValue;
import org.apache.kafka.coordinator.group.modern.Assignment;
import org.apache.kafka.coordinator.group.modern.GroupSpecImpl;
import org.apache.kafka.coordinator.group.modern.MemberSubscriptionAndAssignmentImpl;

public class ServerSide implements SubscribedTopicDescriber {
  final List<Uuid> topics = new ArrayList<>();
  final Map<Uuid, Integer> partitionCounts = new HashMap<>();
  final Map<String, MemberSubscriptionAndAssignmentImpl> members = new LinkedHashMap<>();
  final Map<Uuid, Map<Integer, String>> owners = new HashMap<>();

  public int numPartitions(Uuid topic) {
    return partitionCounts.getOrDefault(topic, -1);
  }

  public Set<String> racksForPartition(Uuid topic, int partition) {
    return Set.of();
  }

  static List<String> items(String text, String separator) {
    return text.equals("-") ? List.of() : List.of(text.split(separator));
  }

  void addMember(String id, String instance, String subscription, String target) {
    Set<Uuid> subscribed = new LinkedHashSet<>();
    for (String index : items(subscription, ","))
      subscribed.add(topics.get(Integer.parseInt(index)));
    // The coordinator builds each target from its record, which fixes the order of the hash tables.
    var record = new ConsumerGroupTargetAssignmentMemberValue();
    for (String entry : items(target, ";")) {
      Uuid topic = Uuid.fromString(entry.split(":")[0]);
      List<Integer> partitions =
          items(entry.split(":")[1], ",").stream().map(Integer::valueOf).toList();
      record
          .topicPartitions()
          .add(
              new ConsumerGroupTargetAssignmentMemberValue.TopicPartition()
                  .setTopicId(topic)
                  .setPartitions(partitions));
      for (int partition : partitions)
        owners.computeIfAbsent(topic, key -> new HashMap<>()).put(partition, id);
    }
    members.put(
        id,
        new MemberSubscriptionAndAssignmentImpl(
            Optional.empty(),
            items(instance, ",").stream().findAny(),
            subscribed,
            Assignment.fromRecord(record)));
  }

  String assign(String name, String type) {
    PartitionAssignor assignor =
        switch (name) {
          case "range" -> new RangeAssignor();
          case "simple" -> new SimpleAssignor();
          default -> new UniformAssignor();
        };
    Map<String, MemberSubscriptionAndAssignmentImpl> hashed = new HashMap<>();
    members.forEach(hashed::put);
    var spec = new GroupSpecImpl(hashed, SubscriptionType.valueOf(type.toUpperCase()), owners);
    var result = assignor.assign(spec, this).members();
    StringBuilder line = new StringBuilder();
    for (String member : members.keySet()) {
      line.append(member).append('=');
      for (int topic = 0; topic < topics.size() && result.containsKey(member); ++topic) {
        for (int partition :
            new TreeSet<>(
                result.get(member).partitions().getOrDefault(topics.get(topic), Set.of()))) {
          line.append(topic).append(':').append(partition).append(' ');
        }
      }
    }
    return line.toString();
  }

  static String match(String[] words) {
    try {
      Pattern pattern = Pattern.compile(words[1]);
      StringBuilder line = new StringBuilder("matches");
      for (int i = 2; i < words.length; ++i) {
        if (pattern.matcher(words[i]).matches()) line.append(' ').append(i - 2);
      }
      return line.toString();
    } catch (PatternSyntaxException e) {
      return e.getMessage();
    }
  }

  public static void main(String[] args) throws Exception {
    BufferedReader in =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    PrintWriter out = new PrintWriter(System.out, false, StandardCharsets.UTF_8);
    ServerSide group = new ServerSide();
    for (String line; (line = in.readLine()) != null; ) {
      String[] words = line.split(" ", -1);
      switch (words[0]) {
        case "topic" -> {
          group.topics.add(Uuid.fromString(words[1]));
          group.partitionCounts.put(Uuid.fromString(words[1]), Integer.parseInt(words[2]));
        }
        case "member" -> group.addMember(words[1], words[2], words[3], words[4]);
        case "assign" -> {
          out.println(group.assign(words[1], words[2]));
          group = new ServerSide();
        }
        default -> out.println(match(words));
      }
    }
    out.flush();
  }
}
