package io.cordwood;

import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;

/**
 * Starts brokers and closes none of them. It then prints "started" and waits for the end of its
 * input.
 *
 * <p>Usage: Ending [BINARY]. It runs without JUnit on the class path. Its shutdown hook reports on
 * the brokers.
 */
final class Ending {
  private Ending() {}

  public static void main(String[] arguments) throws Exception {
    BrokerBuilder<?> builder = CordwoodBroker.builder().topics("orders");
    if (arguments.length > 0) {
      builder.binary(Path.of(arguments[0]));
    }
    List<CordwoodBroker> brokers = new CopyOnWriteArrayList<>();
    IntStream.range(0, 3).parallel().forEach(i -> brokers.add(builder.start()));
    CordwoodBroker killed = brokers.remove(0);
    ProcessHandle.of(killed.pid()).orElseThrow().destroyForcibly();
    Runtime.getRuntime().addShutdownHook(new Thread(() -> useInHook(brokers.get(0))));
    System.out.println("started");
    System.in.readAllBytes();
  }

  private static void useInHook(CordwoodBroker broker) {
    broker.roll("orders");
    broker.close();
    System.out.println("closed in the hook");
  }
}
