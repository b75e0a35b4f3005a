# The course in containers. See docs/install.md#docker and docs/servers.md#external-servers.
#
#   docker compose up lab      runs the whole course in one container, and prints the address of JupyterLab
#
# The other services are optional external servers, for your own programs and for a course that runs outside Docker:
#
#   docker compose up -d                              starts them, and returns when all of them respond
#   docker compose logs --no-log-prefix addresses     prints the LAB_*_URL variables that make the course use them
#   docker compose down -v                            stops them and deletes their data
#
# Their image tags are copied from the pins in labsupport/services. Their ports are open on this machine only.
services:
  lab:
    profiles: [lab]  # It starts only when it is named.
    build:
      context: .
      args: {LAB_UID: "${LAB_UID:-1000}"}
    init: true  # The lessons kill many processes, and an init process must reap their children.
    ports: ["127.0.0.1:8888:8888"]
    volumes: [".:/home/learner/host"]
    working_dir: /home/learner/host/lessons  # Files that a command creates, such as raft.py, belong there.
    environment:
      PYTHONPATH: /home/learner/host
      LAB_IMAGE_VENV: /home/learner/course/.venv  # An image of 1.6.0 or earlier does not set this itself.
      # Git must accept a clone that has another owner, and files with Windows line endings.
      GIT_CONFIG_COUNT: "2"
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: /home/learner/host
      GIT_CONFIG_KEY_1: core.autocrlf
      GIT_CONFIG_VALUE_1: input

  nats:
    image: nats:2.15.1-alpine
    command: ["--jetstream", "--store_dir", "/data", "--http_port", "8222", "--user", "lab", "--pass", "lab"]
    ports: ["127.0.0.1:4222:4222"]
    healthcheck: {test: ["CMD", "wget", "-q", "--spider", "http://127.0.0.1:8222/healthz"], interval: 1s, retries: 60}

  redis:
    image: valkey/valkey:9.1.2
    command: ["valkey-server", "--requirepass", "lab", "--appendonly", "yes"]
    environment: {REDISCLI_AUTH: lab}
    ports: ["127.0.0.1:6379:6379"]
    healthcheck: {test: ["CMD-SHELL", "valkey-cli ping | grep -q PONG"], interval: 1s, retries: 60}

  rabbitmq:
    image: rabbitmq:4.3.6
    user: rabbitmq  # A health check that ran as root could create an Erlang cookie that the server cannot read.
    environment: {RABBITMQ_DEFAULT_USER: lab, RABBITMQ_DEFAULT_PASS: lab}
    ports: ["127.0.0.1:5672:5672"]
    healthcheck: {test: ["CMD", "rabbitmq-diagnostics", "-q", "check_port_connectivity"], interval: 3s, timeout: 20s, retries: 40}

  etcd:
    image: gcr.io/etcd-development/etcd:v3.7.4
    command:
      - /usr/local/bin/etcd
      - --listen-client-urls=http://0.0.0.0:2379
      - --advertise-client-urls=http://127.0.0.1:2379
    ports: ["127.0.0.1:2379:2379"]
    healthcheck: {test: ["CMD", "/usr/local/bin/etcdctl", "endpoint", "health"], interval: 1s, retries: 60}

  kafka:
    image: apache/kafka:4.3.1
    environment:
      KAFKA_NODE_ID: "1"
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@127.0.0.1:9093
      KAFKA_LISTENERS: PLAINTEXT://0.0.0.0:9092,CONTROLLER://127.0.0.1:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://127.0.0.1:9092
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false"
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: "1"
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: "1"
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: "1"
      KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR: "1"
      KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR: "1"
      # Lesson 05 uses shorter sessions than Kafka allows by default.
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: "0"
      KAFKA_GROUP_MIN_SESSION_TIMEOUT_MS: "1000"
      KAFKA_GROUP_CONSUMER_MIN_HEARTBEAT_INTERVAL_MS: "1000"
      KAFKA_GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS: "1000"
      KAFKA_GROUP_CONSUMER_MIN_SESSION_TIMEOUT_MS: "1000"
      KAFKA_GROUP_CONSUMER_SESSION_TIMEOUT_MS: "6000"
      KAFKA_GROUP_SHARE_MIN_HEARTBEAT_INTERVAL_MS: "1000"
      KAFKA_GROUP_SHARE_HEARTBEAT_INTERVAL_MS: "1000"
      KAFKA_GROUP_SHARE_MIN_SESSION_TIMEOUT_MS: "1000"
      KAFKA_GROUP_SHARE_SESSION_TIMEOUT_MS: "6000"
    ports: ["127.0.0.1:9092:9092"]
    healthcheck:
      test: ["CMD", "/opt/kafka/bin/kafka-broker-api-versions.sh", "--bootstrap-server", "127.0.0.1:9092"]
      interval: 3s
      timeout: 20s
      retries: 40

  gearman:
    image: artefactual/gearmand:1.1.21.2-alpine
    ports: ["127.0.0.1:4730:4730"]
    healthcheck: {test: ["CMD-SHELL", "echo version | nc -w 1 127.0.0.1 4730 | grep -q OK"], interval: 1s, retries: 60}

  cassandra:
    image: cassandra:5.0.9
    environment: {CASSANDRA_BROADCAST_RPC_ADDRESS: 127.0.0.1, MAX_HEAP_SIZE: 512M, HEAP_NEWSIZE: 128M}
    ports: ["127.0.0.1:9042:9042"]
    healthcheck: {test: ["CMD", "cqlsh", "-e", "SELECT key FROM system.local"], interval: 3s, timeout: 20s, retries: 60}

  dynamodb:
    image: motoserver/moto:5.2.5
    ports: ["127.0.0.1:15000:5000"]  # AirPlay listens on port 5000 of a Mac.
    healthcheck:
      test: ["CMD", "python", "-c", "import urllib.request as r; r.urlopen('http://127.0.0.1:5000/moto-api/')"]
      interval: 1s
      timeout: 10s
      retries: 60

  zookeeper:
    image: zookeeper:3.9.5
    ports: ["127.0.0.1:2181:2181"]
    healthcheck: {test: ["CMD", "zkServer.sh", "status"], interval: 2s, timeout: 10s, retries: 60}

  postgresql:
    image: postgres:18.6
    command: ["postgres", "-c", "max_prepared_transactions=100"]
    environment: {POSTGRES_USER: lab, POSTGRES_PASSWORD: lab, POSTGRES_DB: lab}
    ports: ["127.0.0.1:5432:5432"]
    healthcheck: {test: ["CMD", "pg_isready", "-h", "127.0.0.1", "-U", "lab"], interval: 1s, retries: 60}

  addresses:
    image: nats:2.15.1-alpine
    depends_on:
      nats: {condition: service_healthy}
      redis: {condition: service_healthy}
      rabbitmq: {condition: service_healthy}
      etcd: {condition: service_healthy}
      kafka: {condition: service_healthy}
      gearman: {condition: service_healthy}
      cassandra: {condition: service_healthy}
      dynamodb: {condition: service_healthy}
      zookeeper: {condition: service_healthy}
      postgresql: {condition: service_healthy}
    entrypoint: ["printf", "%s\n"]
    command:
      - export LAB_NATS_URL=nats://lab:lab@127.0.0.1:4222
      - export LAB_REDIS_URL=redis://:lab@127.0.0.1:6379/0
      - export LAB_RABBITMQ_URL=amqp://lab:lab@127.0.0.1:5672/%2F
      - export LAB_ETCD_URL=http://127.0.0.1:2379
      - export LAB_KAFKA_URL=kafka://127.0.0.1:9092
      - export LAB_GEARMAN_URL=gearman://127.0.0.1:4730
      - export LAB_CASSANDRA_URL=cassandra://127.0.0.1:9042
      - export LAB_DYNAMODB_URL=http://127.0.0.1:15000
      - export LAB_ZOOKEEPER_URL=zookeeper://127.0.0.1:2181
      - export LAB_POSTGRESQL_URL=postgresql://lab:lab@127.0.0.1:5432/lab

  # Grading on many machines; see docs/hosting.md. These services start only with `--profile grading`.
  # Their ports are open to other machines, so they refuse to start unless GRADING_PASSWORD is set.
  grading-broker:
    profiles: [grading]
    image: rabbitmq:4.3.6
    user: rabbitmq
    hostname: grading-broker  # RabbitMQ finds its stored queues by the host name.
    environment: {RABBITMQ_DEFAULT_USER: grading, RABBITMQ_DEFAULT_PASS: "${GRADING_PASSWORD:-}"}
    command: ["sh", "-c", 'test -n "$$RABBITMQ_DEFAULT_PASS" && exec docker-entrypoint.sh rabbitmq-server']
    ports: ["5672:5672"]
    healthcheck: {test: ["CMD", "rabbitmq-diagnostics", "-q", "check_port_connectivity"], interval: 3s, timeout: 20s, retries: 40}

  grading-store:
    profiles: [grading]
    image: valkey/valkey:9.1.2
    environment: {REDISCLI_AUTH: "${GRADING_PASSWORD:-}"}
    command: ["sh", "-c", 'test -n "$$REDISCLI_AUTH" && exec docker-entrypoint.sh valkey-server --requirepass "$$REDISCLI_AUTH" --appendonly yes']
    ports: ["6379:6379"]
    healthcheck: {test: ["CMD-SHELL", "valkey-cli ping | grep -q PONG"], interval: 1s, retries: 60}

  grading-worker:
    profiles: [grading]
    image: python:3.13-slim-bookworm
    privileged: true  # The worker creates namespaces. Submitted code runs inside them without privileges.
    init: true
    stop_grace_period: 1h  # After SIGTERM, the worker finishes its current notebooks and then exits.
    working_dir: /course
    volumes: [".:/course", "grading-environment:/course/.venv"]
    environment: {GRADING_PASSWORD: "${GRADING_PASSWORD:-}"}
    depends_on:
      grading-broker: {condition: service_healthy}
      grading-store: {condition: service_healthy}
    command:
      - python3
      - -m
      - labsupport
      - grade-worker
      - --broker=amqp://grading@${GRADING_HOST:-grading-broker}:5672
      - --results=redis://${GRADING_HOST:-grading-store}:6379/0

volumes:
  grading-environment: {}
