# SPDX-License-Identifier: Apache-2.0
#
# Builds the downloads of a release when a tag such as v1.2.3 is pushed. ./dev release does the work, and runs the same
# way on any Debian 12 (docs/internals/releasing.md). This workflow has not been run yet.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  build:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      # Debian 12 has the oldest glibc that Belfry builds with.
      - run: docker build --target toolchain --tag toolchain --file deploy/Dockerfile .
      # Buildah needs --privileged to build the image.
      # The upgrade comes first, because Debian offers only the sources of its current packages.
      # The checkout belongs to another user, and git must read the commit from it.
      - name: ./dev release
        run: >-
          docker run --rm --privileged --volume "$PWD:/belfry" --workdir /belfry
          --env GIT_CONFIG_COUNT=1 --env GIT_CONFIG_KEY_0=safe.directory --env GIT_CONFIG_VALUE_0=/belfry
          --env GITHUB_REF_NAME toolchain
          sh -c 'apt-get update -qq && apt-get upgrade -y -qq && ./dev release --tag "$GITHUB_REF_NAME"'
      - uses: actions/upload-artifact@v7
        with:
          name: downloads-${{ matrix.runner }}
          path: build/downloads
          if-no-files-found: error
          compression-level: 0

  publish:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          pattern: downloads-*
          merge-multiple: true
      - name: Check both builds against their checksums
        run: sha256sum --check SHA256SUMS-*
      - name: Publish
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        # The release exists already if it made the tag, or if this job runs again.
        run: |
          gh release view "$GITHUB_REF_NAME" >/dev/null ||
            gh release create "$GITHUB_REF_NAME" --verify-tag --title "Belfry ${GITHUB_REF_NAME#v}" --generate-notes
          gh release upload "$GITHUB_REF_NAME" --clobber ./*
