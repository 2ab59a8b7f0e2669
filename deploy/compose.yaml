# SPDX-License-Identifier: Apache-2.0
#
# A three-node cluster on one machine. Clients connect to 127.0.0.1:7450, 7460 or 7470.
#
#   docker compose -f deploy/compose.yaml up -d

name: belfry

x-broker: &broker
  image: belfry
  # Build the image locally first; see docs/operate/containers.md.
  pull_policy: never
  restart: unless-stopped
  # SIGTERM drains the node; see session.drain_window.
  stop_grace_period: 60s
  # The broker uses at most half of this limit (limits.memory).
  mem_limit: 1g
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  belfry-a:
    <<: *broker
    command: ["--set", "node.id=belfry-a"]
    ports: ["127.0.0.1:7450:7450"]
    volumes: ["./cluster.toml:/etc/belfry/belfry.toml:ro", "a:/var/lib/belfry"]
  belfry-b:
    <<: *broker
    command: ["--set", "node.id=belfry-b"]
    ports: ["127.0.0.1:7460:7450"]
    volumes: ["./cluster.toml:/etc/belfry/belfry.toml:ro", "b:/var/lib/belfry"]
  belfry-c:
    <<: *broker
    command: ["--set", "node.id=belfry-c"]
    ports: ["127.0.0.1:7470:7450"]
    volumes: ["./cluster.toml:/etc/belfry/belfry.toml:ro", "c:/var/lib/belfry"]

volumes:
  a:
  b:
  c:
