# SPDX-License-Identifier: Apache-2.0
belfry_library(belfry_auth
  SOURCES authenticator.cc
          base64url.cc
          credentials.cc
          digests.cc
          jwks.cc
          jwt.cc
          key_renewal.cc
          key_source.cc
          mercure_grants.cc
          password_file.cc
          password_hashes.cc
          public_key.cc
          secret_file.cc
          tls_files.cc
          tls_reloader.cc
  DEPS belfry_common belfry_config belfry_http_client belfry_json belfry_observability belfry_reactor belfry_rights
       belfry_rpc belfry_topic absl::flat_hash_map absl::flat_hash_set absl::strings OpenSSL::SSL belfry_crypt)
