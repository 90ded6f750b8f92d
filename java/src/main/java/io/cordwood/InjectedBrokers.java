package io.cordwood;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.extension.ExtensionConfigurationException;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * The broker and the cluster of one test or class. Each starts when a parameter first asks for it.
 *
 * <p>Thread safety: parallel tests may share it.
 */
@SuppressWarnings("deprecation") // Before version 5.13, JUnit closes only a CloseableResource.
final class InjectedBrokers implements AutoCloseable, ExtensionContext.Store.CloseableResource {
  private static final Pattern SETTING = Pattern.compile("([^=]+)=(.*)", Pattern.DOTALL);
  private static final Pattern BROKER_SETTING =
      Pattern.compile("(\\d{1,9}):([^=]+)=(.*)", Pattern.DOTALL);

  private final List<Cordwood> annotations;
  private CordwoodBroker broker;
  private CordwoodCluster cluster;

  /** The annotations are ordered from the outermost class to the test. */
  InjectedBrokers(List<Cordwood> annotations) {
    this.annotations = annotations;
  }

  List<Cordwood> annotations() {
    return annotations;
  }

  synchronized CordwoodBroker get(Class<?> type) {
    if (type == CordwoodCluster.class || describesCluster()) {
      if (cluster == null) {
        cluster = configure(clusterBuilder()).start();
      }
      return cluster;
    }
    if (broker == null) {
      broker = configure(CordwoodBroker.builder()).start();
    }
    return broker;
  }

  synchronized List<CordwoodBroker> started() {
    List<CordwoodBroker> started = new ArrayList<>();
    if (broker != null) {
      started.add(broker);
    }
    if (cluster != null) {
      started.add(cluster);
    }
    return started;
  }

  @Override
  public void close() {
    FailureReport.forEach(started(), null, CordwoodBroker::stop);
  }

  private boolean describesCluster() {
    return annotations.stream()
        .anyMatch(given -> given.brokers() != 0 || given.brokerSettings().length > 0);
  }

  private CordwoodCluster.Builder clusterBuilder() {
    CordwoodCluster.Builder builder = CordwoodCluster.builder();
    for (Cordwood annotation : annotations) {
      if (annotation.brokers() != 0) {
        builder.brokers(annotation.brokers());
      }
      for (String text : annotation.brokerSettings()) {
        Matcher parts = parse(text, BROKER_SETTING, "brokerSettings must be ID:KEY=VALUE");
        builder.brokerSetting(Integer.parseInt(parts.group(1)), parts.group(2), parts.group(3));
      }
    }
    return builder;
  }

  private <B extends BrokerBuilder<?>> B configure(B builder) {
    for (Cordwood annotation : annotations) {
      builder.topics(annotation.topics());
      for (String text : annotation.settings()) {
        Matcher parts = parse(text, SETTING, "settings must be KEY=VALUE");
        builder.setting(parts.group(1), parts.group(2));
      }
      if (annotation.faults()) {
        builder.faults();
      }
      if (!annotation.from().isEmpty()) {
        builder.from(Path.of(annotation.from()));
      }
    }
    return builder;
  }

  private static Matcher parse(String text, Pattern form, String rule) {
    Matcher parts = form.matcher(text);
    if (!parts.matches()) {
      // The value may be a password.
      String start = Json.quote(text.split("[=\\s]", 2)[0]);
      throw new ExtensionConfigurationException(
          "@Cordwood: " + rule + ", unlike the entry that starts with " + start);
    }
    return parts;
  }
}
