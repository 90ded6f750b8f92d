# A Cordwood broker with a persistent volume. Start it with: docker compose up --wait
#
# Programs on this machine connect to localhost:9092, and other services in this file to cordwood:19092.
# `docker compose logs cordwood` shows the address of the inspector, with its access token.
name: cordwood

services:
  cordwood:
    image: localhost/cordwood:0.3.0
    # Compose builds the image from source unless you have loaded it from dist/.
    build:
      context: ../..
      dockerfile: Containerfile
    command: ["--topic", "orders:3"]
    environment:
      KAFKA_LISTENERS: HOST://:9092,INTERNAL://:19092
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9092,INTERNAL://cordwood:19092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,INTERNAL:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
      KAFKA_CORDWOOD_INSPECTOR_ACTIONS: "true"
    # These listeners have no authentication, so only this machine may reach the ports.
    ports:
      - 127.0.0.1:9092:9092
      - 127.0.0.1:9192:9192
    volumes:
      - data:/var/lib/kafka/data
    healthcheck:
      test: ["CMD", "cordwood", "health"]
      interval: 2s
      timeout: 10s
      start_period: 1m
    read_only: true
    cap_drop: [ALL]
    # A clean stop flushes every log, which spares the next start a recovery.
    stop_grace_period: 1m
    restart: unless-stopped

volumes:
  data:
