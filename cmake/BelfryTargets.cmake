# SPDX-License-Identifier: Apache-2.0
# The shapes of a target, so that each folder's CMakeLists.txt says only what is its own.

# belfry_batches(VARIABLE NAME a.cc b.cc): the sources of target NAME in files that include BELFRY_BATCH of them each,
# because headers take most of a compile. CMake's UNITY_BUILD does the same, but writes absolute paths, so that a compiler
# cache finds nothing in another clone. Sources that are generated, or have definitions of their own or
# SKIP_UNITY_BUILD_INCLUSION, stay alone: set such properties before the target. A source in BELFRY_ALONE leaves its batch,
# and the other batches stay as they are.
function(belfry_batches variable name)
  set(alone "")
  set(together "")
  foreach(source IN LISTS ARGN)
    cmake_path(ABSOLUTE_PATH source NORMALIZE)
    set(apart "")
    foreach(property GENERATED COMPILE_DEFINITIONS SKIP_UNITY_BUILD_INCLUSION)
      get_source_file_property(value "${source}" ${property})
      if(value)
        set(apart ${property})
      endif()
    endforeach()
    if(apart OR BELFRY_BATCH LESS 2)
      list(APPEND alone "${source}")
    else()
      list(APPEND together "${source}")
    endif()
  endforeach()
  # Fewer than half a batch left over go into the last one.
  math(EXPR most "${BELFRY_BATCH} * 3 / 2")
  list(LENGTH together left)
  set(first 0)
  while(left)
    set(size ${BELFRY_BATCH})
    if(left LESS most)
      set(size ${left})
    endif()
    list(SUBLIST together ${first} ${size} some)
    set(text "")
    foreach(source IN LISTS some)
      cmake_path(RELATIVE_PATH source BASE_DIRECTORY "${PROJECT_SOURCE_DIR}" OUTPUT_VARIABLE included)
      if(included IN_LIST BELFRY_ALONE)
        list(APPEND alone "${source}")
      else()
        string(APPEND text "#include \"${included}\"\n")
      endif()
    endforeach()
    set(batch "${CMAKE_CURRENT_BINARY_DIR}/${name}_${first}.cc")
    file(CONFIGURE OUTPUT "${batch}" CONTENT "${text}" @ONLY)
    list(APPEND alone "${batch}")
    math(EXPR first "${first} + ${size}")
    math(EXPR left "${left} - ${size}")
  endwhile()
  set(${variable} "${alone}" PARENT_SCOPE)
endfunction()

# belfry_library(NAME SOURCES a.cc b.cc DEPS x y): a static library of our code.
# Sources include each other by their path from the project root ("common/clock.h").
function(belfry_library name)
  cmake_parse_arguments(ARG "" "" "SOURCES;DEPS" ${ARGN})
  if(ARG_SOURCES)
    belfry_batches(sources ${name} ${ARG_SOURCES})
    add_library(${name} STATIC ${sources})
    belfry_use_precompiled(${name})
    set(scope PUBLIC)
    target_link_libraries(${name} PRIVATE belfry_warnings)
  else()
    add_library(${name} INTERFACE)
    set(scope INTERFACE)
  endif()
  target_include_directories(${name} ${scope} "${PROJECT_SOURCE_DIR}")
  target_link_libraries(${name} ${scope} ${ARG_DEPS})
endfunction()

# belfry_executable(NAME SOURCES a.cc DEPS x y)
function(belfry_executable name)
  cmake_parse_arguments(ARG "" "" "SOURCES;DEPS" ${ARGN})
  belfry_batches(sources ${name} ${ARG_SOURCES})
  add_executable(${name} ${sources})
  belfry_use_precompiled(${name})
  target_include_directories(${name} PRIVATE "${PROJECT_SOURCE_DIR}")
  target_link_libraries(${name} PRIVATE ${ARG_DEPS} belfry_warnings)
endfunction()

# belfry_embed_page(VARIABLE HEADER x/page.h NAMESPACE n FILES page/index.html page/a.js): the files of a web page
# become one source file, so that the program is whole without them. Its path goes into the variable.
function(belfry_embed_page variable)
  cmake_parse_arguments(ARG "" "HEADER;NAMESPACE" "FILES" ${ARGN})
  set(script "${PROJECT_SOURCE_DIR}/cmake/embed_page.cmake")
  set(source "${CMAKE_CURRENT_BINARY_DIR}/page.cc")
  list(TRANSFORM ARG_FILES PREPEND "${CMAKE_CURRENT_SOURCE_DIR}/")
  list(JOIN ARG_FILES "," files)
  add_custom_command(
    OUTPUT "${source}"
    COMMAND ${CMAKE_COMMAND} -DFILES=${files} -DHEADER=${ARG_HEADER} -DNAMESPACE=${ARG_NAMESPACE} -DOUT=${source}
            -P "${script}"
    DEPENDS "${script}" ${ARG_FILES}
    VERBATIM)
  set(${variable} "${source}" PARENT_SCOPE)
endfunction()

# belfry_test(NAME SOURCES a_test.cc THREADS b_test.cc DEPS x LABELS unit [TIMEOUT s] [EXTENDED filter]): a GoogleTest
# binary; each of its tests is a ctest test. Those that match the GoogleTest filter EXTENDED belong to that tier, and with
# "*" the quick tier does not build the binary.
# THREADS are the sources whose tests start threads: ThreadSanitizer's preset builds these
# alone, since it finds nothing in the others. Labels: unit, contract, sim, integration, fault; the tier is appended.
function(belfry_test name)
  cmake_parse_arguments(ARG "" "TIMEOUT;EXTENDED" "SOURCES;THREADS;DEPS;LABELS" ${ARGN})
  if(NOT BELFRY_SANITIZE MATCHES "thread")
    list(APPEND ARG_THREADS ${ARG_SOURCES})
  endif()
  if(NOT ARG_THREADS)
    return()
  endif()
  belfry_executable(${name} SOURCES ${ARG_THREADS} DEPS ${ARG_DEPS} GTest::gmock GTest::gtest_main)
  add_dependencies(belfry_tests ${name})
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 120)
  endif()
  math(EXPR ARG_TIMEOUT "${ARG_TIMEOUT} * ${belfry_test_slowdown}")
  set(discovery DISCOVERY_TIMEOUT 60 PROPERTIES TIMEOUT ${ARG_TIMEOUT})
  if(ARG_EXTENDED)
    gtest_discover_tests(${name} TEST_FILTER "${ARG_EXTENDED}" ${discovery} LABELS ${ARG_LABELS}-extended)
  endif()
  if(NOT ARG_EXTENDED STREQUAL "*")
    add_dependencies(belfry_quick_tests ${name})
    gtest_discover_tests(${name} TEST_FILTER "*-${ARG_EXTENDED}" ${discovery} LABELS ${ARG_LABELS}-quick)
  endif()
endfunction()
if(BELFRY_TESTS)
  include(GoogleTest)
  # Multiplies the timeout of each test.
  set(belfry_test_slowdown 1)
  if(BELFRY_SANITIZE MATCHES "address")
    set(belfry_test_slowdown 4)
  endif()
  # Every test program, and what it needs.
  add_custom_target(belfry_tests)
  # Those of them that have tests in the quick tier.
  add_custom_target(belfry_quick_tests)
  # What the tests in Python, shell and JavaScript run.
  add_custom_target(belfry_scripted)
endif()
# The programs of `./dev bench`, and those that measure single parts (tests/bench).
add_custom_target(belfry_benchmarks)
