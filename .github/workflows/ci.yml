# SPDX-License-Identifier: Apache-2.0
#
# Runs .ci/run on each push and pull request.
name: ci

on:
  push:
    branches: ["**"]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    # A branch of this repository has had its run at the push.
    if: github.event_name == 'push' || github.event.pull_request.head.repo.fork
    runs-on: ubuntu-24.04
    # Enough for two cores with an empty cache. A hosted runner allows 360.
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v7
        with:
          # The linters find the changed files in the history.
          fetch-depth: 0
          persist-credentials: false
      # Only 14 GB of disk are guaranteed.
      - name: Free disk space
        run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet
      - uses: actions/cache@v5
        with:
          path: ${{ runner.temp }}/cache
          key: ci-${{ github.sha }}
          restore-keys: ci-
      # The image is Debian 12, whose linters count.
      - run: docker build --target toolchain --tag toolchain --file deploy/Dockerfile .
      # The extended tests make namespaces, loop devices and overlay mounts, the last of them under /tmp.
      # The checkout belongs to another user, and git must read it.
      - name: .ci/run
        run: >-
          docker run --rm --init --privileged --volume /dev:/dev --volume /tmp
          --volume "$PWD:/belfry" --volume "$RUNNER_TEMP/cache:/root/.cache" --workdir /belfry
          --env CI --env BELFRY_CI_MINUTES=230 --env CCACHE_MAXSIZE=2G toolchain
          sh -c 'git config --global safe.directory "*" && .ci/run'
      - name: Make the cache readable
        run: sudo chown -R "$USER" "$RUNNER_TEMP/cache"
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: logs
          path: build/*.log
