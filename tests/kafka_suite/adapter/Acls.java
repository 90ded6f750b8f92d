package adapter;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import kafka.server.KafkaConfig;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.metadata.authorizer.StandardAcl;
import org.apache.kafka.server.authorizer.AclCreateResult;
import org.apache.kafka.server.authorizer.AclDeleteResult;
import org.apache.kafka.server.authorizer.Authorizer;

/** Lets the harness list a broker's ACLs, and change those of a single node. */
record Acls(Broker broker, KafkaConfig config, MetadataView metadata) {
  Object asAuthorizer() {
    return new StandIn(Authorizer.class)
        .with("acls", (args, returns) -> list((AclBindingFilter) args[0]))
        .with("createAcls", (args, returns) -> create((List<?>) args[1]))
        .with("deleteAcls", (args, returns) -> delete((List<?>) args[1]))
        .build();
  }

  private List<AclBinding> list(AclBindingFilter filter) {
    return metadata.image().acls().acls().values().stream()
        .map(StandardAcl::toBinding)
        .filter(filter::matches)
        .toList();
  }

  private List<?> create(List<?> bindings) throws Exception {
    try (Admin admin = admin()) {
      admin.createAcls(bindings.stream().map(AclBinding.class::cast).toList()).all().get();
    }
    return Collections.nCopies(
        bindings.size(), CompletableFuture.completedFuture(AclCreateResult.SUCCESS));
  }

  private List<?> delete(List<?> filters) throws Exception {
    List<Object> results = new ArrayList<>();
    try (Admin admin = admin()) {
      for (Object filter : filters) {
        var deleted = admin.deleteAcls(List.of((AclBindingFilter) filter)).all().get();
        results.add(
            CompletableFuture.completedFuture(
                new AclDeleteResult(
                    deleted.stream().map(AclDeleteResult.AclBindingDeleteResult::new).toList())));
      }
    }
    return results;
  }

  private Admin admin() {
    if (config.interBrokerSecurityProtocol() != SecurityProtocol.PLAINTEXT) {
      throw Topology.needController();
    }
    return Admin.create(
        Map.of("bootstrap.servers", "localhost:" + broker.port(config.interBrokerListenerName())));
  }
}
