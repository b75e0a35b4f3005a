# The course's servers and Python environment, for `docker compose up lab` and for the dev container. See docs/install.md.
FROM debian:13-slim

# Cassandra needs Java 17, which Debian 13 no longer packages.
COPY --from=eclipse-temurin:17-jdk /opt/java/openjdk /usr/lib/jvm/temurin-17

# The course installs RabbitMQ, PostgreSQL and Valkey from conda-forge on x86-64. Other processors get Debian's builds.
RUN apt-get update \
    && if [ "$(uname -m)" != x86_64 ]; then rabbitmq=rabbitmq-server postgresql=postgresql valkey=valkey-server; fi \
    && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends \
        ca-certificates git python3 procps \
        etcd-server gearman-job-server nats-server thrift-compiler ${rabbitmq:-} ${postgresql:-} ${valkey:-} \
    && rm -rf /var/lib/apt/lists/*

# On Linux, this must be the ID of the user who owns the mounted folder. The image may already have it, as it has 0.
ARG LAB_UID=1000
RUN useradd --create-home --shell /bin/bash --non-unique --uid "$LAB_UID" learner \
    && install --directory --owner learner /home/learner/host /home/learner/host/lessons
USER learner
# The environment lies outside the mounted folder, whose own .venv belongs to the host.
ENV HOME=/home/learner LAB_IMAGE_VENV=/home/learner/course/.venv
WORKDIR /home/learner/host

# Only `fetch` needs these files. docker-compose.yml mounts the whole course over them.
COPY --chown=learner pyproject.toml pytest_labsupport.py requirements.txt ./
COPY --chown=learner labsupport labsupport
COPY --chown=learner lessons/idl lessons/idl
RUN python3 -m labsupport fetch && "$LAB_IMAGE_VENV/bin/uv" cache clean

# Without SHELL, JupyterLab's terminal runs dash, which has no history or completion.
ENV PATH=$LAB_IMAGE_VENV/bin:$PATH LANG=C.UTF-8 SHELL=/bin/bash
EXPOSE 8888
CMD ["python3", "-m", "labsupport", "lab", "--no-browser", "--ip", "0.0.0.0", "--port", "8888"]
