# SPDX-License-Identifier: Apache-2.0
#
# Runs the tiers of tests that .ci/run leaves out, or may (tests/README.md), each in a job of its own.
name: scheduled

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        tier: [extended, asan, mutants, benchmarks, applications, regions, source, upgrades, raft, newest, systems]
    runs-on: ubuntu-24.04
    # The most that a hosted runner allows.
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v7
        with:
          # The released version is built from the history.
          fetch-depth: 0
          persist-credentials: false
      # Only 14 GB of disk are guaranteed.
      - name: Free disk space
        run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet
      - uses: actions/cache@v5
        with:
          path: ${{ runner.temp }}/cache
          key: ${{ matrix.tier }}-${{ github.sha }}
          restore-keys: ${{ matrix.tier }}-
      - run: docker build --target toolchain --tag toolchain --file deploy/Dockerfile .
      # As in ci.yml.
      - name: ./dev test --tier ${{ matrix.tier }}
        run: >-
          docker run --rm --init --privileged --volume /dev:/dev --volume /tmp
          --volume "$PWD:/belfry" --volume "$RUNNER_TEMP/cache:/root/.cache" --workdir /belfry
          --env CI --env BELFRY_WERROR=ON --env CCACHE_MAXSIZE=700M toolchain
          sh -c 'git config --global safe.directory "*" && ./dev test --tier ${{ matrix.tier }}'
      - name: Make the cache readable
        run: sudo chown -R "$USER" "$RUNNER_TEMP/cache"
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: logs-${{ matrix.tier }}
          path: build/*.log
