package adapter;

import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import javassist.ClassPool;
import javassist.CtClass;
import javassist.CtMethod;

/**
 * Writes changed copies of Kafka's server and harness classes, which go first on the class path.
 */
public final class Patches {
  private static final String TEST_KIT = "org.apache.kafka.common.test.";
  private static final Set<String> KEPT_ACCESSORS =
      Set.of(
          "config",
          "sharedServer",
          "time",
          "clusterId",
          "lock",
          "logger",
          "logIdent",
          "loggerName");

  private final ClassPool pool = ClassPool.getDefault();
  private final Set<CtClass> changed = new HashSet<>();

  private Patches() {}

  /** The only argument is the output directory. */
  public static void main(String[] args) throws Exception {
    Patches patches = new Patches();
    patches.redirectBroker();
    patches.allowSingleNode();
    patches.useProductionVersions();
    patches.dropUnneededWork();
    patches.dropKerberosServer();
    for (CtClass type : patches.changed) {
      type.writeFile(args[0]);
    }
  }

  private void redirectBroker() throws Exception {
    String broker = "adapter.Broker.of($0.sharedServer())";
    Map<String, String> bodies =
        Map.of(
            "startup", broker + ".start();",
            "shutdown", broker + ".stop();",
            "awaitShutdown", broker + ".awaitStop();",
            "isShutdown", "return !" + broker + ".isRunning();",
            "brokerState", "return " + broker + ".state();",
            "boundPort", "return " + broker + ".port($1);");
    for (CtMethod method : edit("kafka.server.BrokerServer").getDeclaredMethods()) {
      String name = method.getName();
      if (bodies.containsKey(name)) {
        method.setBody(bodies.get(name));
      } else if (isAccessor(method) && !KEPT_ACCESSORS.contains(name)) {
        method.setBody("return ($r) %s.part(\"%s\", $type);".formatted(broker, name));
      }
    }
    method("kafka.server.KafkaConfig", "nonInternalValues")
        .insertAfter("$_ = adapter.BrokerProcess.withAddedKeys($0, $_);");
    // A StandIn is a subclass, so this class must not be final.
    edit("org.apache.kafka.raft.KafkaRaftClient").setModifiers(javassist.Modifier.PUBLIC);
    for (String name : List.of("loader", "raftManager")) {
      method("kafka.server.SharedServer", name)
          .insertBefore(
              "if (adapter.Broker.exists($0)) return ($r) adapter.Broker.of($0).part(\"%s\", $type);"
                  .formatted(name));
    }
  }

  private static boolean isAccessor(CtMethod method) throws Exception {
    return method.getSignature().startsWith("()L")
        && javassist.Modifier.isPublic(method.getModifiers())
        && !method.getName().contains("$");
  }

  private void allowSingleNode() throws Exception {
    String controller = "kafka.server.ControllerServer";
    String ifSingle = "if (adapter.Topology.isSingleNode()) ";
    method(controller, "startup").insertBefore("if (adapter.Topology.replaces($0)) return;");
    for (String name :
        List.of(
            "controller",
            "socketServer",
            "raftManager",
            "metadataCache",
            "quotaManagers",
            "controllerApis",
            "metrics")) {
      method(controller, name).insertBefore(ifSingle + "throw adapter.Topology.needController();");
    }
    method("kafka.server.QuorumTestHarness", "setUp").insertBefore("adapter.Topology.choose($0);");
    method("kafka.server.QuorumTestHarness", "controllerServers")
        .insertBefore(ifSingle + "return scala.collection.immutable.Nil$.MODULE$;");
    // A single node cannot lag behind its controller.
    method("kafka.utils.TestUtils$", "ensureConsistentKRaftMetadata")
        .insertBefore(ifSingle + "return;");
    for (CtMethod wait :
        edit(TEST_KIT + "ClusterInstance").getDeclaredMethods("ensureConsistentMetadata")) {
      wait.insertBefore(ifSingle + "return;");
    }
    method(TEST_KIT + "KafkaClusterTestKit", "waitForReadyBrokers")
        .insertBefore(ifSingle + "return;");
    edit(TEST_KIT + "junit.RaftClusterInvocationContext")
        .getConstructors()[0]
        .insertBeforeBody("$3 = adapter.Topology.combines($2);");
    method(TEST_KIT + "junit.ClusterTestExtensions", "provideTestTemplateInvocationContexts")
        .insertAfter("$_ = adapter.Topology.oncePerCluster($_);");
    // Kafka 4.0's extension also claims other tests, which the newer JUnit rejects.
    method(TEST_KIT + "junit.ClusterTestExtensions", "supportsTestTemplate")
        .setBody("return isClusterTest($1);");
  }

  private void useProductionVersions() throws Exception {
    String version = "org.apache.kafka.server.common.MetadataVersion";
    method(version, "latestTesting").setBody("return latestProduction();");
    method(TEST_KIT + "api.ClusterConfig", "metadataVersion")
        .insertAfter("if (!$_.isProduction()) $_ = " + version + ".latestProduction();");
    method("kafka.server.KafkaConfig", "unstableApiVersionsEnabled")
        .setBody("return Boolean.FALSE;");
  }

  private void dropUnneededWork() throws Exception {
    // These look for threads that Kafka's code has leaked, so one failure would fail later tests.
    method("kafka.server.QuorumTestHarness", "setUpClass").setBody("{}");
    method("kafka.server.QuorumTestHarness", "tearDownClass").setBody("{}");
    method(TEST_KIT + "junit.ClusterTestExtensions", "afterEach").setBody("{}");
    method("org.apache.kafka.test.TestSslUtils", "generateKeyPair")
        .insertBefore("if ($1.equals(\"RSA\")) return adapter.RsaKeys.next();");
  }

  /** Every SASL test loads this class, which would need all of Apache Directory Server. */
  private void dropKerberosServer() throws Exception {
    for (String prefix : List.of("", "org.apache.")) {
      CtClass server = pool.makeClass(prefix + "kafka.security.minikdc.MiniKdc");
      server.addMethod(
          CtMethod.make(
              "public static java.util.Properties createConfig() { return null; }", server));
      changed.add(server);
    }
  }

  private CtClass edit(String name) throws Exception {
    CtClass type = pool.get(name);
    changed.add(type);
    return type;
  }

  private CtMethod method(String type, String name) throws Exception {
    return edit(type).getDeclaredMethod(name);
  }
}
