# SPDX-License-Identifier: Apache-2.0
belfry_test(reactor_test
  SOURCES acceptor_test.cc accounts_test.cc dialer_test.cc host_port_test.cc narrow_paths_test.cc signal_set_test.cc
          timer_test.cc read_budget_test.cc token_bucket_test.cc
  THREADS inbox_test.cc name_lookup_test.cc reactor_test.cc served_turn_test.cc shared_lookup_test.cc watch_test.cc
  DEPS belfry_reactor
  LABELS unit)
target_link_options(reactor_test PRIVATE "LINKER:--wrap=epoll_wait,--wrap=getaddrinfo")
