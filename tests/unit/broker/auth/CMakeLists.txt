# SPDX-License-Identifier: Apache-2.0
belfry_test(auth_test
  SOURCES authenticator_test.cc
          credentials_test.cc
          jwks_test.cc
          jwt_test.cc
          mercure_grants_test.cc
          password_hashes_test.cc
          public_key_test.cc
          renewal_times_test.cc
          secret_file_test.cc
  THREADS key_source_test.cc tls_reloader_test.cc
  DEPS belfry_auth belfry_stream belfry_test_support
  LABELS unit)
