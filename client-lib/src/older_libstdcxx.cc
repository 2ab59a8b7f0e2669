// SPDX-License-Identifier: Apache-2.0
//
// The two symbols that GCC's code imports and Debian 12's libstdc++ lacks. With its own, hidden
// definitions, the shared library loads into programs that were built with that system's compiler.
#include <cxxabi.h>

#include <exception>

#if defined(__GLIBCXX__)

// <iostream> refers to std::ios_base_library_init, so that a program gets a libstdc++ that
// constructs the standard streams. Nothing calls it, and this library uses none of these streams.
[[gnu::weak]] void InitializeNoStreams() asm("_ZSt21ios_base_library_initv");
void InitializeNoStreams() {}

// Called when an exception leaves a noexcept function. Catching it lets the terminate handler
// print it.
[[noreturn, gnu::weak]] void TerminateWith(void* exception) noexcept asm("__cxa_call_terminate");
void TerminateWith(void* exception) noexcept {
  if (exception != nullptr) abi::__cxa_begin_catch(exception);
  std::terminate();
}

#endif
