# Builds the Cordwood image from source:
#   docker build -f Containerfile -t localhost/cordwood:0.3.0 .
# `./dev package` makes the same image without a container engine, and reads its settings from the last stage.

FROM debian:12-slim AS build
WORKDIR /build/cordwood
COPY . .
RUN ./dev package --arch native --format rootfs && mkdir /rootfs && tar -xpf dist/*-rootfs.tar.gz -C /rootfs

# The user, paths and port are those of the apache/kafka image.
FROM scratch
COPY --from=build /rootfs/ /
LABEL org.opencontainers.image.title="Cordwood" \
      org.opencontainers.image.description="A single-node broker for Apache Kafka clients"
ENV PATH=/usr/local/bin:/usr/bin:/opt/kafka/bin CORDWOOD_CONTAINER=1
USER 1000:1000
WORKDIR /
VOLUME ["/var/lib/kafka/data"]
EXPOSE 9092 9192
HEALTHCHECK --interval=5s --timeout=10s --start-period=1m --retries=3 CMD ["cordwood", "health"]
ENTRYPOINT ["/usr/bin/container-entrypoint"]
CMD ["/etc/kafka/docker/run"]
