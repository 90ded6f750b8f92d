package io.cordwood;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.net.URLEncoder;
import java.time.Duration;
import java.util.Map;

/**
 * Calls the control API of one run of a broker. Any thread may use it.
 *
 * <p>A {@code purpose}, such as "stop broker 2", completes the message "cannot ..." of a
 * CordwoodException.
 */
final class ControlClient {
  private final String url; // Null for a binary of an earlier release.
  private final String token;
  private final int timeoutMillis;

  ControlClient(String url, String token, Duration timeout) {
    this.url = url;
    this.token = token;
    this.timeoutMillis =
        (int) Math.max(1, Math.min(MILLISECONDS.convert(timeout), Integer.MAX_VALUE));
  }

  ControlClient withTimeout(Duration timeout) {
    return new ControlClient(url, token, timeout);
  }

  /** Returns a name as one segment of a path. */
  static String segment(String name) {
    return URLEncoder.encode(name, UTF_8).replace("+", "%20");
  }

  /** Returns the response's body. */
  String get(String purpose, String path) {
    return call(purpose, path, null);
  }

  /** Returns the response's body. */
  String post(String purpose, String path, Map<String, ?> body) {
    return call(purpose, path, Json.object(body).getBytes(UTF_8));
  }

  private String call(String purpose, String path, byte[] body) {
    if (url == null) {
      throw new CordwoodException("cannot " + purpose + ": this binary has no control API");
    }
    try {
      HttpURLConnection connection =
          (HttpURLConnection) URI.create(url).resolve(path).toURL().openConnection(Proxy.NO_PROXY);
      try {
        send(connection, body);
        if (connection.getResponseCode() == HttpURLConnection.HTTP_OK) {
          return read(connection.getInputStream());
        }
        InputStream reason = connection.getErrorStream();
        throw new CordwoodException(
            "cannot "
                + purpose
                + ": "
                + (reason == null ? connection.getResponseMessage() : read(reason).strip()));
      } finally {
        connection.disconnect();
      }
    } catch (IOException e) {
      throw new CordwoodException("cannot " + purpose + ": " + e, "", e);
    }
  }

  private void send(HttpURLConnection connection, byte[] body) throws IOException {
    connection.setConnectTimeout(timeoutMillis);
    connection.setReadTimeout(timeoutMillis);
    connection.setUseCaches(false);
    connection.setRequestProperty("Authorization", "Bearer " + token);
    connection.setRequestProperty("Connection", "close");
    if (body == null) {
      return;
    }
    connection.setRequestProperty("Content-Type", "application/json");
    connection.setDoOutput(true);
    // In any other mode, HttpURLConnection silently repeats a POST that gets no response.
    connection.setFixedLengthStreamingMode(body.length);
    try (OutputStream out = connection.getOutputStream()) {
      out.write(body);
    }
  }

  private static String read(InputStream in) throws IOException {
    try (in) {
      return new String(in.readAllBytes(), UTF_8);
    }
  }
}
