// A member of a share or streams group that only sends heartbeats, so that the group's offsets stay
// as a case set them.
import java.io.DataInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.message.ShareGroupHeartbeatRequestData;
import org.apache.kafka.common.message.StreamsGroupHeartbeatRequestData;
import org.apache.kafka.common.message.StreamsGroupHeartbeatRequestData.Subtopology;
import org.apache.kafka.common.message.StreamsGroupHeartbeatRequestData.TaskIds;
import org.apache.kafka.common.message.StreamsGroupHeartbeatRequestData.TopicInfo;
import org.apache.kafka.common.message.StreamsGroupHeartbeatRequestData.Topology;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.requests.ShareGroupHeartbeatRequest;
import org.apache.kafka.common.requests.ShareGroupHeartbeatResponse;
import org.apache.kafka.common.requests.StreamsGroupHeartbeatRequest;
import org.apache.kafka.common.requests.StreamsGroupHeartbeatResponse;

final class HeartbeatMember {
  private final Socket socket;
  private final String group;
  private final String client;
  private final List<String> topics;
  private final String memberId = Uuid.randomUuid().toString();
  private final CompletableFuture<Void> assigned = new CompletableFuture<>();
  private final Thread thread;
  private volatile boolean leaving = false;
  private int epoch = 0;
  private List<TaskIds> tasks = List.of();

  // Returns when the member has its assignment. `server` must be the only broker.
  HeartbeatMember(String server, String protocol, String group, String client, List<String> topics)
      throws Exception {
    int colon = server.lastIndexOf(':');
    this.socket =
        new Socket(server.substring(0, colon), Integer.parseInt(server.substring(colon + 1)));
    this.group = group;
    this.client = client;
    this.topics = topics;
    Runnable heartbeat = protocol.equals("share") ? this::shareHeartbeat : this::streamsHeartbeat;
    thread =
        new Thread(
            () -> {
              try (socket) {
                while (!leaving) {
                  heartbeat.run();
                  Thread.sleep(100);
                }
                epoch = -1;
                heartbeat.run();
              } catch (Exception e) {
                assigned.completeExceptionally(e);
              }
            });
    thread.setDaemon(true);
    thread.start();
    assigned.get(60, TimeUnit.SECONDS);
  }

  void leave() throws InterruptedException {
    leaving = true;
    thread.join(30_000);
  }

  private void shareHeartbeat() {
    var request =
        new ShareGroupHeartbeatRequestData()
            .setGroupId(group)
            .setMemberId(memberId)
            .setMemberEpoch(epoch);
    if (epoch == 0) request.setSubscribedTopicNames(topics);
    var response =
        ((ShareGroupHeartbeatResponse) send(new ShareGroupHeartbeatRequest(request, (short) 1)))
            .data();
    if (isRetriable(response.errorCode(), response.errorMessage())) return;
    epoch = response.memberEpoch();
    if (response.assignment() != null
        && response.assignment().topicPartitions().size() == topics.size()) {
      assigned.complete(null);
    }
  }

  private void streamsHeartbeat() {
    var request =
        new StreamsGroupHeartbeatRequestData()
            .setGroupId(group)
            .setMemberId(memberId)
            .setMemberEpoch(epoch)
            .setActiveTasks(tasks)
            .setStandbyTasks(List.of())
            .setWarmupTasks(List.of());
    if (epoch == 0)
      request.setProcessId("process").setRebalanceTimeoutMs(60_000).setTopology(topology());
    boolean reportsTasks = !tasks.isEmpty();
    var response =
        ((StreamsGroupHeartbeatResponse) send(new StreamsGroupHeartbeatRequest(request, (short) 0)))
            .data();
    if (isRetriable(response.errorCode(), response.errorMessage())) return;
    epoch = response.memberEpoch();
    if (reportsTasks) assigned.complete(null);
    if (response.activeTasks() == null) return;
    tasks =
        response.activeTasks().stream()
            .map(
                ids ->
                    new TaskIds()
                        .setSubtopologyId(ids.subtopologyId())
                        .setPartitions(ids.partitions()))
            .toList();
  }

  // The topics are repartitioned and then aggregated into two stores. One changelog lacks the
  // application's prefix.
  private Topology topology() {
    String repartition = group + "-words-repartition";
    var source =
        new Subtopology()
            .setSubtopologyId("0")
            .setSourceTopics(topics)
            .setRepartitionSinkTopics(List.of(repartition));
    var aggregation =
        new Subtopology()
            .setSubtopologyId("1")
            .setRepartitionSourceTopics(List.of(new TopicInfo().setName(repartition)))
            .setStateChangelogTopics(
                List.of(
                    new TopicInfo().setName(group + "-counts-changelog"),
                    new TopicInfo().setName("foreign-" + group + "-changelog")));
    return new Topology().setSubtopologies(List.of(source, aggregation));
  }

  // False if there is no error. Throws an error that is final.
  private static boolean isRetriable(short code, String message) {
    Errors error = Errors.forCode(code);
    if (error == Errors.NONE) return false;
    if (error.exception() instanceof RetriableException) return true;
    throw error.exception(message);
  }

  private AbstractResponse send(AbstractRequest request) {
    try {
      RequestHeader header = new RequestHeader(request.apiKey(), request.version(), client, 1);
      ByteBuffer bytes = request.serializeWithHeader(header);
      ByteBuffer frame =
          ByteBuffer.allocate(4 + bytes.remaining()).putInt(bytes.remaining()).put(bytes);
      socket.getOutputStream().write(frame.array());
      DataInputStream in = new DataInputStream(socket.getInputStream());
      return AbstractResponse.parseResponse(ByteBuffer.wrap(in.readNBytes(in.readInt())), header);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
