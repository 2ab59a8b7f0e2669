// SPDX-License-Identifier: Apache-2.0
//
// The symbols that programs built with 0.1 to 0.5 call with a struct of options. In the Itanium ABI
// `this` is the first parameter, and a struct with a destructor is always passed by reference. This
// file never changes.
#include <new>
#include <utility>

#include "belfry/topic_position_store.h"
#include "client-lib/src/released_options.h"

namespace belfry::released {

BELFRY_API std::unique_ptr<Client> Create(const ClientOptions& options, Error* error) asm(
    "_ZN6belfry6Client6CreateENS_13ClientOptionsEPNS_5ErrorE");
std::unique_ptr<Client> Create(const ClientOptions& options, Error* error) {
  return Client::Create(options.Current(), error);
}

BELFRY_API std::unique_ptr<Client>
Create(const ClientOptions& options, Login login, Error* error) asm(
    "_ZN6belfry6Client6CreateENS_13ClientOptionsESt8functionIFNS_11CredentialsEvEEPNS_5ErrorE");
std::unique_ptr<Client> Create(const ClientOptions& options, Login login, Error* error) {
  return Client::Create(options.Current(), std::move(login), error);
}

BELFRY_API Subscription
Subscribe(Client* client, TopicFilter filter, MessageHandler handler, const SubscribeOptions& options) asm(
    "_ZN6belfry6Client9SubscribeENS_11TopicFilterESt8functionIFvRKNS_7MessageEEENS_16Subscrib"
    "eOptionsE");
Subscription Subscribe(Client* client, TopicFilter filter, MessageHandler handler,
                       const SubscribeOptions& options) {
  return client->Subscribe(std::move(filter), std::move(handler), options.Current());
}

BELFRY_API Subscription
Subscribe(Client* client, TopicFilter filter, MessageHandler handler, const SubscribeOptions& options, std::function<void()> on_caught_up) asm(
    "_ZN6belfry6Client9SubscribeENS_11TopicFilterESt8functionIFvRKNS_7MessageEEENS_16Subscrib"
    "eOptionsES2_IFvvEE");
Subscription Subscribe(Client* client, TopicFilter filter, MessageHandler handler,
                       const SubscribeOptions& options, std::function<void()> on_caught_up) {
  return client->Subscribe(std::move(filter), std::move(handler), options.Current(),
                           std::move(on_caught_up));
}

BELFRY_API Subscription
SubscribeToKeys(Client* client, std::string_view topic, std::vector<std::string> keys, MessageHandler handler, const SubscribeOptions& options) asm(
    "_ZN6belfry6Client15SubscribeToKeysESt17basic_string_viewIcSt11char_traitsIcEESt6vectorIN"
    "St7__cxx1112basic_stringIcS3_SaIcEEESaIS9_EESt8functionIFvRKNS_7MessageEEENS_16Subscribe"
    "OptionsE");
Subscription SubscribeToKeys(Client* client, std::string_view topic, std::vector<std::string> keys,
                             MessageHandler handler, const SubscribeOptions& options) {
  return client->SubscribeToKeys(topic, std::move(keys), std::move(handler), options.Current());
}

BELFRY_API Subscription
SubscribeToKeys(Client* client, std::string_view topic, std::vector<std::string> keys, MessageHandler handler, const SubscribeOptions& options, std::function<void()> on_caught_up) asm(
    "_ZN6belfry6Client15SubscribeToKeysESt17basic_string_viewIcSt11char_traitsIcEESt6vectorIN"
    "St7__cxx1112basic_stringIcS3_SaIcEEESaIS9_EESt8functionIFvRKNS_7MessageEEENS_16Subscribe"
    "OptionsESC_IFvvEE");
Subscription SubscribeToKeys(Client* client, std::string_view topic, std::vector<std::string> keys,
                             MessageHandler handler, const SubscribeOptions& options,
                             std::function<void()> on_caught_up) {
  return client->SubscribeToKeys(topic, std::move(keys), std::move(handler), options.Current(),
                                 std::move(on_caught_up));
}

BELFRY_API Subscription
Serve(Client* client, TopicFilter filter, RequestHandler handler, const SubscribeOptions& options) asm(
    "_ZN6belfry6Client5ServeENS_11TopicFilterESt8functionIFNSt7__cxx1112basic_stringIcSt11cha"
    "r_traitsIcESaIcEEERKNS_7MessageEEENS_16SubscribeOptionsE");
Subscription Serve(Client* client, TopicFilter filter, RequestHandler handler,
                   const SubscribeOptions& options) {
  return client->Serve(std::move(filter), std::move(handler), options.Current());
}

BELFRY_API Error
EnsureTopics(Client* client, std::string_view filter, const TopicOptions& options, std::chrono::milliseconds patience) asm(
    "_ZN6belfry6Client12EnsureTopicsESt17basic_string_viewIcSt11char_traitsIcEERKNS_12TopicOp"
    "tionsENSt6chrono8durationIlSt5ratioILl1ELl1000EEEE");
Error EnsureTopics(Client* client, std::string_view filter, const TopicOptions& options,
                   std::chrono::milliseconds patience) {
  return client->EnsureTopics(filter, options.Current(), patience);
}

BELFRY_API Error
EnsureTopicsMatching(Client* client, const TopicFilter& filter, const TopicOptions& options, std::chrono::milliseconds patience) asm(
    "_ZN6belfry6Client20EnsureTopicsMatchingERKNS_11TopicFilterERKNS_12TopicOptionsENSt6chron"
    "o8durationIlSt5ratioILl1ELl1000EEEE");
Error EnsureTopicsMatching(Client* client, const TopicFilter& filter, const TopicOptions& options,
                           std::chrono::milliseconds patience) {
  return client->EnsureTopicsMatching(filter, options.Current(), patience);
}

BELFRY_API std::future<PublishResult>
Publish(Client* client, std::string_view topic, std::string_view payload, const PublishOptions& options) asm(
    "_ZN6belfry6Client7PublishESt17basic_string_viewIcSt11char_traitsIcEES4_RKNS_14PublishOpt"
    "ionsE");
std::future<PublishResult> Publish(Client* client, std::string_view topic, std::string_view payload,
                                   const PublishOptions& options) {
  return client->Publish(topic, payload, options.Current());
}

BELFRY_API void
Publish(Client* client, std::string_view topic, std::string_view payload, const PublishOptions& options, PublishCallback done) asm(
    "_ZN6belfry6Client7PublishESt17basic_string_viewIcSt11char_traitsIcEES4_RKNS_14PublishOpt"
    "ionsESt8functionIFvRKNS_14PublishOutcomeEEE");
void Publish(Client* client, std::string_view topic, std::string_view payload,
             const PublishOptions& options, PublishCallback done) {
  client->Publish(topic, payload, options.Current(), std::move(done));
}

BELFRY_API PublishResult
PublishAndWait(Client* client, std::string_view topic, std::string_view payload, const PublishOptions& options) asm(
    "_ZN6belfry6Client14PublishAndWaitESt17basic_string_viewIcSt11char_traitsIcEES4_RKNS_14Pu"
    "blishOptionsE");
PublishResult PublishAndWait(Client* client, std::string_view topic, std::string_view payload,
                             const PublishOptions& options) {
  return client->PublishAndWait(topic, payload, options.Current());
}

BELFRY_API std::future<PublishResult>
Put(Client* client, std::string_view topic, std::string_view key, std::string_view payload, const PutOptions& options) asm(
    "_ZN6belfry6Client3PutESt17basic_string_viewIcSt11char_traitsIcEES4_S4_RKNS_10PutOptionsE");
std::future<PublishResult> Put(Client* client, std::string_view topic, std::string_view key,
                               std::string_view payload, const PutOptions& options) {
  return client->Put(topic, key, payload, options.Current());
}

BELFRY_API void
Put(Client* client, std::string_view topic, std::string_view key, std::string_view payload, const PutOptions& options, PublishCallback done) asm(
    "_ZN6belfry6Client3PutESt17basic_string_viewIcSt11char_traitsIcEES4_S4_RKNS_10PutOptionsE"
    "St8functionIFvRKNS_14PublishOutcomeEEE");
void Put(Client* client, std::string_view topic, std::string_view key, std::string_view payload,
         const PutOptions& options, PublishCallback done) {
  client->Put(topic, key, payload, options.Current(), std::move(done));
}

BELFRY_API std::future<PublishResult>
Remove(Client* client, std::string_view topic, std::string_view key, const PutOptions& options) asm(
    "_ZN6belfry6Client6RemoveESt17basic_string_viewIcSt11char_traitsIcEES4_RKNS_10PutOptionsE");
std::future<PublishResult> Remove(Client* client, std::string_view topic, std::string_view key,
                                  const PutOptions& options) {
  return client->Remove(topic, key, options.Current());
}

BELFRY_API void
Remove(Client* client, std::string_view topic, std::string_view key, const PutOptions& options, PublishCallback done) asm(
    "_ZN6belfry6Client6RemoveESt17basic_string_viewIcSt11char_traitsIcEES4_RKNS_10PutOptionsE"
    "St8functionIFvRKNS_14PublishOutcomeEEE");
void Remove(Client* client, std::string_view topic, std::string_view key, const PutOptions& options,
            PublishCallback done) {
  client->Remove(topic, key, options.Current(), std::move(done));
}

BELFRY_API std::future<AddResult>
Add(Client* client, std::string_view topic, std::string_view key, int64_t number, const PutOptions& options) asm(
    "_ZN6belfry6Client3AddESt17basic_string_viewIcSt11char_traitsIcEES4_lRKNS_10PutOptionsE");
std::future<AddResult> Add(Client* client, std::string_view topic, std::string_view key,
                           int64_t number, const PutOptions& options) {
  return client->Add(topic, key, number, options.Current());
}

BELFRY_API void
Add(Client* client, std::string_view topic, std::string_view key, int64_t number, const PutOptions& options, AddCallback done) asm(
    "_ZN6belfry6Client3AddESt17basic_string_viewIcSt11char_traitsIcEES4_lRKNS_10PutOptionsESt"
    "8functionIFvRKNS_10AddOutcomeEEE");
void Add(Client* client, std::string_view topic, std::string_view key, int64_t number,
         const PutOptions& options, AddCallback done) {
  client->Add(topic, key, number, options.Current(), std::move(done));
}

BELFRY_API Hold
Join(Client* client, std::string_view topic, std::string_view member, std::string_view data, const HoldOptions& options) asm(
    "_ZN6belfry6Client4JoinESt17basic_string_viewIcSt11char_traitsIcEES4_S4_NS_11HoldOptionsE");
Hold Join(Client* client, std::string_view topic, std::string_view member, std::string_view data,
          const HoldOptions& options) {
  return client->Join(topic, member, data, options.Current());
}

BELFRY_API Hold
Acquire(Client* client, std::string_view topic, std::string_view key, LeaseHeldCallback on_held, LeaseLostCallback on_lost, const HoldOptions& options) asm(
    "_ZN6belfry6Client7AcquireESt17basic_string_viewIcSt11char_traitsIcEES4_St8functionIFvmEE"
    "S5_IFvRKNS_5ErrorEEENS_11HoldOptionsE");
Hold Acquire(Client* client, std::string_view topic, std::string_view key,
             LeaseHeldCallback on_held, LeaseLostCallback on_lost, const HoldOptions& options) {
  return client->Acquire(topic, key, std::move(on_held), std::move(on_lost), options.Current());
}

BELFRY_API std::future<Replies>
Request(Client* client, std::string_view topic, std::string_view payload, const RequestOptions& options) asm(
    "_ZN6belfry6Client7RequestESt17basic_string_viewIcSt11char_traitsIcEES4_RKNS_14RequestOpt"
    "ionsE");
std::future<Replies> Request(Client* client, std::string_view topic, std::string_view payload,
                             const RequestOptions& options) {
  return client->Request(topic, payload, options.Current());
}

BELFRY_API void
Request(Client* client, std::string_view topic, std::string_view payload, const RequestOptions& options, RepliesCallback done) asm(
    "_ZN6belfry6Client7RequestESt17basic_string_viewIcSt11char_traitsIcEES4_RKNS_14RequestOpt"
    "ionsESt8functionIFvRKNS_7RepliesEEE");
void Request(Client* client, std::string_view topic, std::string_view payload,
             const RequestOptions& options, RepliesCallback done) {
  client->Request(topic, payload, options.Current(), std::move(done));
}

BELFRY_API Worker
Work(Client* client, std::string_view group, std::string_view filter, MessageHandler handler, const FirstWorkOptions& options) asm(
    "_ZN6belfry6Client4WorkESt17basic_string_viewIcSt11char_traitsIcEES4_St8functionIFvRKNS_7"
    "MessageEEENS_11WorkOptionsE");
Worker Work(Client* client, std::string_view group, std::string_view filter, MessageHandler handler,
            const FirstWorkOptions& options) {
  return client->Work(group, filter, std::move(handler), options.Current());
}

BELFRY_API Worker
Work(Client* client, std::string_view group, std::string_view filter, MessageHandler handler, const WorkOptions& options) asm(
    "_ZN6belfry6Client4WorkESt17basic_string_viewIcSt11char_traitsIcEES4_St8functionIFvRKNS_7"
    "MessageEEENS_11WorkOptionsB2v5E");
Worker Work(Client* client, std::string_view group, std::string_view filter, MessageHandler handler,
            const WorkOptions& options) {
  return client->Work(group, filter, std::move(handler), options.Current());
}

BELFRY_API Worker
ServeInGroup(Client* client, std::string_view group, std::string_view filter, RequestHandler handler, const FirstWorkOptions& options) asm(
    "_ZN6belfry6Client12ServeInGroupESt17basic_string_viewIcSt11char_traitsIcEES4_St8function"
    "IFNSt7__cxx1112basic_stringIcS3_SaIcEEERKNS_7MessageEEENS_11WorkOptionsE");
Worker ServeInGroup(Client* client, std::string_view group, std::string_view filter,
                    RequestHandler handler, const FirstWorkOptions& options) {
  return client->ServeInGroup(group, filter, std::move(handler), options.Current());
}

BELFRY_API Worker
ServeInGroup(Client* client, std::string_view group, std::string_view filter, RequestHandler handler, const WorkOptions& options) asm(
    "_ZN6belfry6Client12ServeInGroupESt17basic_string_viewIcSt11char_traitsIcEES4_St8function"
    "IFNSt7__cxx1112basic_stringIcS3_SaIcEEERKNS_7MessageEEENS_11WorkOptionsB2v5E");
Worker ServeInGroup(Client* client, std::string_view group, std::string_view filter,
                    RequestHandler handler, const WorkOptions& options) {
  return client->ServeInGroup(group, filter, std::move(handler), options.Current());
}

BELFRY_API FetchResult
Fetch(Client* client, std::string_view topic, const FetchOptions& options, const FetchVisitor& visit) asm(
    "_ZN6belfry6Client5FetchESt17basic_string_viewIcSt11char_traitsIcEERKNS_12FetchOptionsERK"
    "St8functionIFbRKNS_7MessageEEE");
FetchResult Fetch(Client* client, std::string_view topic, const FetchOptions& options,
                  const FetchVisitor& visit) {
  return client->Fetch(topic, options.Current(), visit);
}

BELFRY_API FetchResult
Fetch(Client* client, std::string_view topic, const FetchOptions& options, const FetchVisitor& visit, const FetchGapVisitor& on_gap) asm(
    "_ZN6belfry6Client5FetchESt17basic_string_viewIcSt11char_traitsIcEERKNS_12FetchOptionsERK"
    "St8functionIFbRKNS_7MessageEEERKS8_IFvRKNS_3GapEEE");
FetchResult Fetch(Client* client, std::string_view topic, const FetchOptions& options,
                  const FetchVisitor& visit, const FetchGapVisitor& on_gap) {
  return client->Fetch(topic, options.Current(), visit, on_gap);
}

BELFRY_API FetchResult
FetchKeys(Client* client, std::string_view topic, const std::vector<std::string>& keys, const FetchOptions& options, const FetchVisitor& visit, const FetchGapVisitor& on_gap) asm(
    "_ZN6belfry6Client9FetchKeysESt17basic_string_viewIcSt11char_traitsIcEERKSt6vectorINSt7__"
    "cxx1112basic_stringIcS3_SaIcEEESaIS9_EERKNS_12FetchOptionsERKSt8functionIFbRKNS_7Message"
    "EEERKSH_IFvRKNS_3GapEEE");
FetchResult FetchKeys(Client* client, std::string_view topic, const std::vector<std::string>& keys,
                      const FetchOptions& options, const FetchVisitor& visit,
                      const FetchGapVisitor& on_gap) {
  return client->FetchKeys(topic, keys, options.Current(), visit, on_gap);
}

BELFRY_API void
Construct(void* store, std::string topic, const ClientOptions& options, Login login) asm(
    "_ZN6belfry18TopicPositionStoreC1ENSt7__cxx1112basic_stringIcSt11char_traitsIcESaIcEEERKN"
    "S_13ClientOptionsESt8functionIFNS_11CredentialsEvEE");
void Construct(void* store, std::string topic, const ClientOptions& options, Login login) {
  new (store) TopicPositionStore(std::move(topic), options.Current(), std::move(login));
}

BELFRY_API void
ConstructBase(void* store, std::string topic, const ClientOptions& options, Login login) asm(
    "_ZN6belfry18TopicPositionStoreC2ENSt7__cxx1112basic_stringIcSt11char_traitsIcESaIcEEERKN"
    "S_13ClientOptionsESt8functionIFNS_11CredentialsEvEE");
void ConstructBase(void* store, std::string topic, const ClientOptions& options, Login login) {
  new (store) TopicPositionStore(std::move(topic), options.Current(), std::move(login));
}

}  // namespace belfry::released
