# SPDX-License-Identifier: Apache-2.0
# The source itself: ThreadSanitizer's build would need the whole cluster for the library.
belfry_test(seed_resolver_test
  THREADS seed_resolver_test.cc ${PROJECT_SOURCE_DIR}/broker/peers/seed_resolver.cc
  DEPS belfry_reactor
  LABELS unit)

belfry_test(peers_test
  SOURCES clock_problems_test.cc peer_connection_test.cc
  DEPS belfry_peers
  LABELS unit)
