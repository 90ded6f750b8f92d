package adapter;

import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import javassist.bytecode.ClassFile;
import org.junit.platform.commons.annotation.Testable;
import org.junit.platform.commons.support.AnnotationSupport;
import org.junit.platform.commons.support.HierarchyTraversalMode;

/**
 * Prints CLASS#METHOD for each test in the given jars whose class uses one of Kafka's harnesses.
 */
public final class Discovery {
  private static final Pattern HARNESS =
      Pattern.compile(
          "kafka/(server/Quorum|api/Integration)TestHarness|common/test/(api/ClusterTe|KafkaClusterTestKit)|EmbeddedKafkaCluster");

  private final Map<String, String> superclasses = new TreeMap<>();
  private final Set<String> harnessUsers = new HashSet<>();

  private Discovery() {}

  public static void main(String[] jars) throws IOException {
    Discovery discovery = new Discovery();
    for (String jar : jars) {
      discovery.read(jar);
    }
    for (String name : discovery.superclasses.keySet()) {
      if (name.endsWith("Test") && discovery.usesHarness(name)) {
        tests(name)
            .map(Method::getName)
            .distinct()
            .sorted()
            .forEach(test -> System.out.println(name + "#" + test));
      }
    }
  }

  static Stream<Method> tests(String className) {
    Class<?> type =
        Reflection.unchecked(
            () -> Class.forName(className, false, Discovery.class.getClassLoader()));
    if (Modifier.isAbstract(type.getModifiers())) {
      return Stream.empty();
    }
    return AnnotationSupport.findAnnotatedMethods(
        type, Testable.class, HierarchyTraversalMode.TOP_DOWN)
        .stream();
  }

  private void read(String jar) throws IOException {
    try (ZipFile zip = new ZipFile(jar)) {
      for (ZipEntry entry : zip.stream().filter(e -> e.getName().endsWith(".class")).toList()) {
        byte[] bytes = zip.getInputStream(entry).readAllBytes();
        ClassFile file = new ClassFile(new DataInputStream(new ByteArrayInputStream(bytes)));
        superclasses.put(file.getName(), file.getSuperclass());
        if (HARNESS.matcher(new String(bytes, StandardCharsets.ISO_8859_1)).find()) {
          harnessUsers.add(file.getName());
          harnessUsers.add(file.getName().split("\\$")[0]);
        }
      }
    }
  }

  private boolean usesHarness(String name) {
    return name != null && (harnessUsers.contains(name) || usesHarness(superclasses.get(name)));
  }
}
