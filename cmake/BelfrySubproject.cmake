# SPDX-License-Identifier: Apache-2.0
# Belfry as a part of another project (FetchContent, add_subdirectory), whose settings would otherwise apply here.

# The parent's flags that stay: they choose the machine, the standard library, optimization and sanitizers, which must be
# the same throughout a program.
set(belfry_kept_flag
  "^(-[Ogm]|-DNDEBUG$|-fsanitize|-fno-sanitize|-fno-omit-frame|-fdebug-prefix-map|-ffile-prefix-map|-stdlib=|--sysroot=|--target=|--gcc-toolchain=|-D_GLIBCXX_USE_CXX11_ABI)")

# belfry_filter_flags(VARIABLE FLAG...)
function(belfry_filter_flags variable)
  string(REGEX REPLACE "(^|;)(-mllvm|-Xclang);[^;]+" "" flags "${ARGN}")
  list(FILTER flags INCLUDE REGEX "${belfry_kept_flag}")
  set(${variable} "${flags}" PARENT_SCOPE)
endfunction()

foreach(configuration IN ITEMS "" ${CMAKE_BUILD_TYPE} ${CMAKE_CONFIGURATION_TYPES})
  string(TOUPPER "CMAKE_CXX_FLAGS_${configuration}" variable)
  string(REGEX REPLACE "_$" "" variable "${variable}")
  separate_arguments(flags UNIX_COMMAND "${${variable}}")
  belfry_filter_flags(flags ${flags})
  if(variable STREQUAL "CMAKE_CXX_FLAGS")
    # Those of a toolchain file.
    list(PREPEND flags "${CMAKE_CXX_FLAGS_INIT}")
  endif()
  list(JOIN flags " " ${variable})
endforeach()
get_directory_property(flags COMPILE_OPTIONS)
belfry_filter_flags(flags ${flags})
set_directory_properties(PROPERTIES COMPILE_OPTIONS "${flags}")
get_directory_property(definitions COMPILE_DEFINITIONS)
list(FILTER definitions INCLUDE REGEX "^_GLIBCXX_USE_CXX11_ABI")
set_directory_properties(PROPERTIES COMPILE_DEFINITIONS "${definitions}" INCLUDE_DIRECTORIES "" LINK_LIBRARIES "")
# Flags that were given to add_definitions are in no property.
remove_definitions(-fno-rtti -fno-exceptions -Werror)
foreach(variable IN ITEMS UNITY_BUILD INCLUDE_CURRENT_DIR COMPILE_WARNING_AS_ERROR CXX_CLANG_TIDY CXX_CPPCHECK
                          CXX_INCLUDE_WHAT_YOU_USE AUTOMOC AUTOUIC AUTORCC)
  set(CMAKE_${variable} "")
endforeach()

# belfry_install_with_parent(): the parent's installation gets the shared library, and its programs look for it there.
function(belfry_install_with_parent)
  include(GNUInstallDirs)
  if(NOT BELFRY_INSTALL)
    install(TARGETS belfry_client LIBRARY DESTINATION "${CMAKE_INSTALL_LIBDIR}" NAMELINK_SKIP)
  endif()
  file(RELATIVE_PATH library_from_bin "${CMAKE_INSTALL_FULL_BINDIR}" "${CMAKE_INSTALL_FULL_LIBDIR}")
  # In a file, because CMake's generators do not agree on how to quote $ORIGIN in a link option.
  set(options "${PROJECT_BINARY_DIR}/belfry-rpath.txt")
  file(WRITE "${options}" "-rpath=$ORIGIN/${library_from_bin}:$ORIGIN\n")
  target_link_options(belfry_client INTERFACE "$<BUILD_INTERFACE:LINKER:@${options}>")
endfunction()
