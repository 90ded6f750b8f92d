// The broker keys whose default differs from Apache Kafka's, because Cordwood is a single local node.
// OWN_DEFAULT(name, default); included by broker_configs.cc and read by tools/configuration_page.py.
OWN_DEFAULT("node.id", "1")
OWN_DEFAULT("broker.id", "1")
OWN_DEFAULT("log.dir", "./cordwood-data")
OWN_DEFAULT("listeners", "PLAINTEXT://127.0.0.1:9092")
OWN_DEFAULT("num.network.threads", "0")
OWN_DEFAULT("offsets.topic.replication.factor", "1")
OWN_DEFAULT("transaction.state.log.replication.factor", "1")
OWN_DEFAULT("transaction.state.log.min.isr", "1")
OWN_DEFAULT("share.coordinator.state.topic.replication.factor", "1")
OWN_DEFAULT("share.coordinator.state.topic.min.isr", "1")
