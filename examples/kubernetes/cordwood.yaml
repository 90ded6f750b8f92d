# A single Cordwood broker with a persistent volume. Pods in the same namespace connect to cordwood:9092.
#
# Push the image to a registry that your cluster can reach, write its name below, and run: kubectl apply -f cordwood.yaml
# The listener has no authentication, so every pod that can reach it may read and delete everything.
apiVersion: v1
kind: Service
metadata:
  name: cordwood
spec:
  clusterIP: None
  selector: {app: cordwood}
  ports:
    - {name: kafka, port: 9092}
    - {name: http, port: 9192}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: cordwood
spec:
  serviceName: cordwood
  # More replicas would be unrelated brokers. A cluster needs Kafka's controllers; see docs/guide/cluster.md.
  replicas: 1
  selector:
    matchLabels: {app: cordwood}
  template:
    metadata:
      labels: {app: cordwood}
    spec:
      securityContext: {fsGroup: 1000}
      # A clean stop flushes every log, which spares the next start a recovery.
      terminationGracePeriodSeconds: 60
      containers:
        - name: cordwood
          image: localhost/cordwood:0.3.0
          env:
            - {name: KAFKA_ADVERTISED_LISTENERS, value: "PLAINTEXT://cordwood:9092"}
          ports:
            - {name: kafka, containerPort: 9092}
            - {name: http, containerPort: 9192}
          readinessProbe:
            httpGet: {path: /ready, port: http}
          livenessProbe:
            httpGet: {path: /live, port: http}
          volumeMounts:
            # The subdirectory keeps the volume's lost+found out of the log directory.
            - {name: data, mountPath: /var/lib/kafka/data, subPath: data}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
