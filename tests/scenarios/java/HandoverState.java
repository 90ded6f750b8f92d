import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.GroupListing;
import org.apache.kafka.clients.admin.ListShareGroupOffsetsSpec;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.GroupType;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.quota.ClientQuotaFilter;

/**
 * Reads a broker's state through Kafka's clients into a flat map, so that two states can be
 * compared key by key.
 */
class HandoverState {
  /** The part that is compared on both brokers: records, offsets, groups and transactions. */
  static Map<String, Object> served(String address) throws Exception {
    Map<String, Object> state = new TreeMap<>();
    try (Admin admin = Admin.create(HandoverFeatures.settings(address, Map.of()))) {
      for (String topic : admin.listTopics().names().get()) {
        if (topic.startsWith("__")) continue;
        for (String isolation : List.of("read_committed", "read_uncommitted")) {
          state.put(
              isolation + " " + topic, records(address, new TopicPartition(topic, 0), isolation));
        }
      }
      for (GroupListing group : admin.listGroups().all().get()) {
        addGroup(admin, group, state);
        if (group.type().orElseThrow() == GroupType.SHARE) continue;
        var offset =
            admin
                .listConsumerGroupOffsets(group.groupId())
                .partitionsToOffsetAndMetadata()
                .get()
                .get(HandoverFeatures.ORDERS);
        if (offset != null)
          state.put("offset " + group.groupId(), List.of(offset.offset(), offset.metadata()));
      }
      List<String> transactionalIds =
          admin.listTransactions().all().get().stream()
              .map(listing -> listing.transactionalId())
              .toList();
      admin
          .describeTransactions(transactionalIds)
          .all()
          .get()
          .forEach((id, description) -> state.put("transaction " + id, description.toString()));
    }
    return state;
  }

  /** Everything that Kafka knows. ACLs can only be listed if `features` includes "acls". */
  static Map<String, Object> full(String address, List<String> features) throws Exception {
    Map<String, Object> state = served(address);
    try (Admin admin = Admin.create(HandoverFeatures.settings(address, Map.of()))) {
      admin
          .describeUserScramCredentials()
          .all()
          .get()
          .forEach((user, description) -> state.put("scram " + user, description.toString()));
      admin
          .describeClientQuotas(ClientQuotaFilter.all())
          .entities()
          .get()
          .forEach(
              (entity, values) -> state.put("quota " + new TreeMap<>(entity.entries()), values));
      if (features.contains("acls")) {
        state.put("acls", sorted(admin.describeAcls(AclBindingFilter.ANY).values().get()));
      }
      if (features.contains("tiered-storage")) {
        TopicPartition archive = new TopicPartition("archive", 0);
        state.put(
            "is tiered",
            admin
                    .listOffsets(Map.of(archive, OffsetSpec.earliestLocal()))
                    .all()
                    .get()
                    .get(archive)
                    .offset()
                > 0);
      }
      state.put(
          "feature levels",
          sorted(admin.describeFeatures().featureMetadata().get().finalizedFeatures().entrySet()));
    }
    return state;
  }

  private static void addGroup(Admin admin, GroupListing group, Map<String, Object> state)
      throws Exception {
    String id = group.groupId();
    GroupType type = group.type().orElseThrow();
    // A group without a protocol is nothing but its offsets.
    if (type == GroupType.CLASSIC && group.protocol().isEmpty()) return;
    state.put("type " + id, type.toString());
    switch (type) {
      case SHARE -> {
        var description = admin.describeShareGroups(List.of(id)).all().get().get(id);
        state.put(
            "group " + id,
            description.toString().replace(description.coordinator().toString(), "node"));
        var offsets =
            admin.listShareGroupOffsets(Map.of(id, new ListShareGroupOffsetsSpec())).all().get();
        state.put("share offset " + id, offsets.get(id).get(HandoverFeatures.ORDERS).startOffset());
        ConfigResource resource = new ConfigResource(ConfigResource.Type.GROUP, id);
        state.put(
            "group setting " + id,
            admin
                .describeConfigs(List.of(resource))
                .all()
                .get()
                .get(resource)
                .get("share.auto.offset.reset")
                .value());
      }
      case STREAMS -> {
        var description = admin.describeStreamsGroups(List.of(id)).all().get().get(id);
        state.put(
            "group " + id,
            description.toString().replace(description.coordinator().toString(), "node"));
      }
      default -> {
        var description = admin.describeConsumerGroups(List.of(id)).all().get().get(id);
        state.put(
            "group " + id,
            description.toString().replace(description.coordinator().toString(), "node"));
      }
    }
  }

  private static List<String> records(String address, TopicPartition partition, String isolation)
      throws Exception {
    List<String> records = new ArrayList<>();
    try (KafkaConsumer<String, String> consumer =
        HandoverFeatures.consumer(address, Map.of("isolation.level", isolation))) {
      consumer.assign(List.of(partition));
      long end = consumer.endOffsets(List.of(partition)).get(partition);
      HandoverFeatures.await(
          "the end of " + partition,
          () -> {
            consumer
                .poll(Duration.ofMillis(100))
                .forEach(r -> records.add(r.offset() + " " + r.value()));
            return consumer.position(partition) >= end;
          });
    }
    return records;
  }

  private static List<String> sorted(Collection<?> items) {
    return items.stream().map(Object::toString).sorted().toList();
  }
}
