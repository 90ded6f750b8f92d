package adapter;

import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Properties;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import org.apache.kafka.common.message.SaslAuthenticateRequestData;
import org.apache.kafka.common.message.SaslHandshakeRequestData;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.requests.SaslAuthenticateRequest;
import org.apache.kafka.common.requests.SaslHandshakeRequest;
import org.apache.kafka.common.security.auth.KafkaPrincipalBuilder;
import org.apache.kafka.common.security.auth.PlaintextAuthenticationContext;
import org.apache.kafka.common.security.plain.PlainLoginModule;
import org.apache.kafka.common.utils.Utils;

/**
 * A plaintext port that logs in to a SASL listener for each client, and then copies bytes.
 *
 * <p>AuthorizerIntegrationTest has a Java plugin that derives the principal from the listener's
 * name. A relay in front of each listener gives its clients the same principal.
 */
final class LoginRelay {
  private static final String BUILDER =
      "kafka.api.AbstractAuthorizerIntegrationTest$PrincipalBuilder";
  private static final String PASSWORD = UUID.randomUUID().toString();

  private final ServerSocket listener;
  private final int brokerPort = BrokerSettings.unusedPort();
  private final String user;

  private LoginRelay(int port, String user) throws IOException {
    this.user = user;
    listener = new ServerSocket(port, 50, InetAddress.getLoopbackAddress());
    inBackground(
        () -> {
          while (true) {
            Socket client = listener.accept();
            inBackground(() -> serve(client));
          }
        });
  }

  /** If the settings name that plugin, starts the relays and changes the settings to fit them. */
  static List<LoginRelay> replacePrincipalBuilder(BrokerSettings settings) throws IOException {
    List<LoginRelay> relays = new ArrayList<>();
    Properties values = settings.values;
    if (!values.remove("principal.builder.class", BUILDER)) {
      return relays;
    }
    var builder = (KafkaPrincipalBuilder) Reflection.create(Reflection.type(BUILDER));
    for (String name : List.of("BROKER", "CLIENT")) {
      String user =
          builder
              .build(new PlaintextAuthenticationContext(InetAddress.getLoopbackAddress(), name))
              .getName();
      int port = settings.ports.get(name);
      LoginRelay relay = new LoginRelay(port, user);
      relays.add(relay);
      values.put(
          "listeners", values.getProperty("listeners").replace(":" + port, ":" + relay.brokerPort));
      values.put(
          "listener.name." + name.toLowerCase(Locale.ROOT) + ".plain.sasl.jaas.config",
          "%1$s required username=\"%2$s\" password=\"%3$s\" user_%2$s=\"%3$s\";"
              .formatted(PlainLoginModule.class.getName(), user, PASSWORD));
    }
    values.put(
        "listener.security.protocol.map",
        "BROKER:SASL_PLAINTEXT,CLIENT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT");
    values.put("sasl.enabled.mechanisms", "PLAIN");
    values.put("sasl.mechanism.inter.broker.protocol", "PLAIN");
    return relays;
  }

  void close() {
    Utils.closeQuietly(listener, "relay");
  }

  private long serve(Socket client) throws IOException {
    try (client;
        Socket broker = new Socket("127.0.0.1", brokerPort)) {
      byte[] login = ("\0" + user + "\0" + PASSWORD).getBytes(StandardCharsets.UTF_8);
      exchange(
          broker,
          new SaslHandshakeRequest(
              new SaslHandshakeRequestData().setMechanism("PLAIN"), (short) 1));
      exchange(
          broker,
          new SaslAuthenticateRequest(
              new SaslAuthenticateRequestData().setAuthBytes(login), (short) 1));
      inBackground(() -> copy(client, broker));
      return copy(broker, client);
    }
  }

  /** Discards the response. After a failed login, the broker closes the connection. */
  private static void exchange(Socket broker, AbstractRequest request) throws IOException {
    ByteBuffer bytes =
        request.serializeWithHeader(
            new RequestHeader(request.apiKey(), request.version(), "relay", 0));
    broker
        .getOutputStream()
        .write(
            ByteBuffer.allocate(4 + bytes.remaining())
                .putInt(bytes.remaining())
                .put(bytes)
                .array());
    DataInputStream in = new DataInputStream(broker.getInputStream());
    in.skipNBytes(in.readInt());
  }

  private static long copy(Socket from, Socket to) throws IOException {
    try (to) {
      to.setTcpNoDelay(true);
      return from.getInputStream().transferTo(to.getOutputStream());
    }
  }

  /** The task ends with an exception when its socket closes. */
  private static void inBackground(Callable<?> task) {
    new Thread(new FutureTask<>(task), "login-relay").start();
  }
}
