# SPDX-License-Identifier: Apache-2.0
#
# The broker's container image. Build it from the root of the source tree:
#
#   docker build -t belfry -f deploy/Dockerfile .
#
# docs/operate/containers.md explains how to run it. Debian 12's docker.io has no BuildKit, so this file must not
# depend on BuildKit features. Podman has no default registry, so each image is named with its own.

# Debian 12 with the compiler, CMake and Node.js that Belfry needs. The workflows also run in it.
FROM docker.io/library/debian:12 AS toolchain
COPY --from=docker.io/mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
COPY tools/install_toolchain.sh /
RUN apt-get update -qq && apt-get install -y -qq --no-install-recommends ca-certificates git && /install_toolchain.sh

FROM toolchain AS source
COPY . /belfry
RUN cd /belfry && ./dev package

# With BuildKit, --build-context package=DIRECTORY skips compilation and uses the belfry_*.deb in that directory.
FROM scratch AS package
COPY --from=source /belfry/build/belfry_*.deb /

FROM docker.io/library/debian:12-slim
# The UID is fixed so that the ownership of volumes stays valid across images.
RUN useradd --uid 7450 --user-group --no-create-home --home-dir /var/lib/belfry --shell /usr/sbin/nologin belfry && \
    install -d -m 0700 -o belfry -g belfry /var/lib/belfry /run/belfry
COPY --from=package /belfry_*.deb /package/
# The broker needs ca-certificates to fetch the keys of identity providers. The health check needs wget.
# The slim image's dpkg leaves out /usr/share/doc, which has the third-party notices.
# The default listen address is loopback, which is unreachable from outside the container.
RUN apt-get update -qq && \
    DEBIAN_FRONTEND=noninteractive apt-get upgrade -y -qq && \
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
      -o 'Dpkg::Options::=--path-include=/usr/share/doc/belfry/*' \
      /package/belfry_*.deb ca-certificates wget && \
    rm -rf /package /var/lib/apt/lists/* && \
    sed -i '/^\[listen]/,/^\[/ s/^#grpc = .*/grpc = "0.0.0.0:7450"/' /etc/belfry/belfry.toml

# `belfryd --reload` finds the broker through this directory. The broker also counts store failures here.
ENV RUNTIME_DIRECTORY=/run/belfry
USER 7450:7450
# Relative paths resolve against this directory, so the broker stores its data in /var/lib/belfry/belfry-data.
WORKDIR /var/lib/belfry
VOLUME /var/lib/belfry
EXPOSE 7450 7451 7452 7453
# SIGTERM drains the node. Allow more time than Docker's default of 10 s: --stop-timeout 60.
STOPSIGNAL SIGTERM
# This is a liveness check: an unhealthy container needs a restart. For readiness, use /readyz or `belfry wait`.
# Docker can set http_proxy in every container, and a proxy cannot reach the container's loopback.
HEALTHCHECK --interval=10s --timeout=5s --start-period=5m CMD wget --no-proxy -q -O /dev/null http://127.0.0.1:7452/healthz
ENTRYPOINT ["belfryd", "--config", "/etc/belfry/belfry.toml"]
