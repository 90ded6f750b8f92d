package io.cordwood;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.junit.jupiter.api.function.Executable;

/** What the tests of the library share. */
final class Testing {
  private Testing() {}

  static CordwoodException assertFails(String expected, Executable call) {
    CordwoodException error = assertThrows(CordwoodException.class, call);
    assertContains(expected, error.getMessage());
    return error;
  }

  static void assertContains(String expected, String text) {
    assertTrue(text.contains(expected), () -> "expected <" + expected + "> in <" + text + ">");
  }

  static Admin admin(CordwoodBroker broker) {
    return Admin.create(Map.of("bootstrap.servers", broker.bootstrapServers()));
  }

  /**
   * Ends the broker with a signal that it does not handle, and waits until the library has noticed.
   */
  static void crash(CordwoodBroker broker) throws IOException, InterruptedException {
    new ProcessBuilder("/bin/sh", "-c", "kill -VTALRM " + broker.pid()).start().waitFor();
    while (broker.isRunning()) {
      Thread.sleep(1);
    }
  }
}
