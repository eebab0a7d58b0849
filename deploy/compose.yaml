# Three brokers and the console on one machine. In a clone: docker compose -f deploy/compose.yaml up --build --wait
# Programs on this machine use localhost:9092, containers use flotilla-1:19092, and the console is at http://localhost:8092.
# Nothing is authenticated, so the ports are published only on loopback. docs/containers.md explains the variables.
name: flotilla

x-broker: &broker
  image: flotilla
  pull_policy: never
  restart: unless-stopped
  # A broker needs up to 30 seconds to hand over its leaderships.
  stop_grace_period: 35s
  ulimits: { nofile: 65536 }
  healthcheck:
    test: [CMD, flotilla-broker, --ready, container]
    interval: 10s
    timeout: 10s
    start_period: 2m

x-cluster: &cluster
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@flotilla-1:9192,2@flotilla-2:9192,3@flotilla-3:9192
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_LISTENERS: HOST://:9092,INTERNAL://:19092,CONTROLLER://:9192
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
  # These accept that every container on this file's network can read and change all data.
  KAFKA_NETWORK_TRUSTED: "true"
  KAFKA_RAFT_NETWORK_TRUSTED: "true"

services:
  flotilla-1:
    <<: *broker
    build: { context: .., dockerfile: deploy/Containerfile }
    ports: ["127.0.0.1:9092:9092"]
    volumes: ["data-1:/var/lib/flotilla"]
    environment:
      <<: *cluster
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9092,INTERNAL://flotilla-1:19092

  flotilla-2:
    <<: *broker
    ports: ["127.0.0.1:9093:9092"]
    volumes: ["data-2:/var/lib/flotilla"]
    environment:
      <<: *cluster
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9093,INTERNAL://flotilla-2:19092

  flotilla-3:
    <<: *broker
    ports: ["127.0.0.1:9094:9092"]
    volumes: ["data-3:/var/lib/flotilla"]
    environment:
      <<: *cluster
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9094,INTERNAL://flotilla-3:19092

  console:
    image: flotilla
    pull_policy: never
    restart: unless-stopped
    entrypoint: [flotilla, console]
    # Like the brokers, it needs no login. Remove --no-login before you publish its port to other machines.
    command: [--host, 0.0.0.0, --no-login, --bootstrap-server, "flotilla-1:19092,flotilla-2:19092,flotilla-3:19092"]
    ports: ["127.0.0.1:8092:8092"]
    depends_on:
      flotilla-1: { condition: service_healthy }

volumes:
  data-1:
  data-2:
  data-3:
