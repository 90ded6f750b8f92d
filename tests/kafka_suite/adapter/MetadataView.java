package adapter;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.metadata.MetadataRecordType;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.security.scram.ScramCredential;
import org.apache.kafka.common.security.scram.internals.ScramMechanism;
import org.apache.kafka.common.security.token.delegation.internals.DelegationTokenCache;
import org.apache.kafka.image.MetadataDelta;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.image.MetadataProvenance;
import org.apache.kafka.metadata.MetadataRecordSerde;
import org.apache.kafka.security.CredentialProvider;
import org.apache.kafka.server.common.KRaftVersion;

/**
 * Fills Kafka's caches from a broker's own metadata log. Thread-safe.
 *
 * <p>Tests wait for a change to appear here and then rely on it, so the view never gets ahead of
 * the offset that the broker reports as applied.
 */
final class MetadataView {
  private static final ScheduledExecutorService TIMER =
      Executors.newSingleThreadScheduledExecutor();
  private static final Class<?> CACHE =
      Reflection.type(
          "org.apache.kafka.metadata.KRaftMetadataCache",
          "kafka.server.metadata.KRaftMetadataCache");

  final Object cache;
  final DelegationTokenCache tokens = new DelegationTokenCache(ScramMechanism.mechanismNames());
  final CredentialProvider credentials =
      new CredentialProvider(ScramMechanism.mechanismNames(), tokens);

  private final LogFiles log;
  private final LongSupplier appliedByBroker;
  private final Deque<LogFiles.Entry> pending = new ArrayDeque<>();
  private MetadataImage image = MetadataImage.EMPTY;
  private long applied = -1;
  private Future<?> polling;

  MetadataView(KafkaConfig config, LongSupplier appliedByBroker) {
    this.appliedByBroker = appliedByBroker;
    log = new LogFiles(Path.of(config.metadataLogDir(), "__cluster_metadata-0"));
    Supplier<KRaftVersion> kraftVersion = () -> KRaftVersion.KRAFT_VERSION_0;
    cache = Reflection.create(CACHE, config.nodeId(), kraftVersion);
  }

  /** Brings the caches up to date, and keeps them so, because a test may hold on to one. */
  synchronized MetadataView follow() {
    if (polling == null) {
      polling = TIMER.scheduleWithFixedDelay(this::image, 500, 500, TimeUnit.MILLISECONDS);
    }
    image();
    return this;
  }

  synchronized void close() {
    if (polling != null) {
      polling.cancel(false);
    }
  }

  synchronized MetadataImage image() {
    pending.addAll(log.readNew());
    while (!pending.isEmpty()) {
      LogFiles.Entry entry = pending.peek();
      ApiMessage change = change(entry);
      if (change != null && entry.offset() > applied) {
        applied = appliedByBroker.getAsLong();
        if (entry.offset() > applied) {
          break;
        }
      }
      MetadataDelta delta = new MetadataDelta.Builder().setImage(image).build();
      if (change != null) {
        delta.replay(change);
      }
      image = delta.apply(new MetadataProvenance(pending.remove().offset(), 0, 0, true));
      updateCredentials(delta);
    }
    Reflection.call(cache, "setImage", image);
    return image;
  }

  /** Returns null if the record changes no metadata. */
  private static ApiMessage change(LogFiles.Entry entry) {
    if (entry.value() == null) {
      return null;
    }
    ByteBuffer bytes = entry.value().duplicate();
    ApiMessage message =
        MetadataRecordSerde.INSTANCE
            .read(new ByteBufferAccessor(bytes), bytes.remaining())
            .message();
    return switch (MetadataRecordType.fromId(message.apiKey())) {
      case NO_OP_RECORD, BEGIN_TRANSACTION_RECORD, END_TRANSACTION_RECORD -> null;
      default -> message;
    };
  }

  private void updateCredentials(MetadataDelta delta) {
    if (delta.scramDelta() != null) {
      delta
          .scramDelta()
          .changes()
          .forEach(
              (mechanism, users) ->
                  users.forEach(
                      (user, change) ->
                          change.ifPresentOrElse(
                              data ->
                                  credentials.updateCredential(
                                      mechanism,
                                      user,
                                      new ScramCredential(
                                          data.salt(),
                                          data.storedKey(),
                                          data.serverKey(),
                                          data.iterations())),
                              () -> credentials.removeCredentials(mechanism, user))));
    }
    if (delta.delegationTokenDelta() != null) {
      delta
          .delegationTokenDelta()
          .changes()
          .forEach(
              (id, change) ->
                  change.ifPresentOrElse(
                      data -> tokens.addToken(id, data.tokenInformation()),
                      () -> tokens.removeToken(id)));
    }
  }
}
