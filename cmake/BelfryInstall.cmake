# SPDX-License-Identifier: Apache-2.0
# What `cmake --install` puts where: the client library, and what of the broker's programs and files this build has.
include(BelfryInstallClient)

# Programs find the library beside them, wherever the tree is installed; in a Debian package (BelfryPackage.cmake) in a
# folder of their own.
file(RELATIVE_PATH library_from_bin "/${CMAKE_INSTALL_BINDIR}" "/${CMAKE_INSTALL_LIBDIR}")
foreach(program belfryd belfry_cli)
  if(TARGET ${program})
    set_target_properties(${program} PROPERTIES INSTALL_RPATH "$ORIGIN/${library_from_bin}/belfry:$ORIGIN/${library_from_bin}")
    install(TARGETS ${program} RUNTIME DESTINATION "${CMAKE_INSTALL_BINDIR}" COMPONENT broker)
  endif()
endforeach()
# To change a search path when it installs a file, CMake reserves room with empty entries, which the loader takes for the
# current directory. So these files have their final paths from the start, and the build directory has the same layout.
foreach(target belfryd belfry_cli belfry_client)
  if(TARGET ${target})
    set_target_properties(${target} PROPERTIES BUILD_WITH_INSTALL_RPATH ON INSTALL_RPATH_USE_LINK_PATH ON)
  endif()
endforeach()
cmake_path(SET built_libraries NORMALIZE "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/${library_from_bin}")
add_custom_target(belfry_client_link
  COMMAND "${CMAKE_COMMAND}" -E make_directory "${built_libraries}"
  COMMAND ln -sfr "$<TARGET_SONAME_FILE:belfry_client>" "${built_libraries}/$<TARGET_SONAME_FILE_NAME:belfry_client>"
  VERBATIM)
if(TARGET belfry_cli)
  add_dependencies(belfry_cli belfry_client_link)
endif()

# What the broker loads when it keeps copies of topics.
install(PROGRAMS "${PROJECT_BINARY_DIR}/lib/belfry/libbelfry-raft.so" DESTINATION lib/belfry COMPONENT broker)

install(DIRECTORY "${PROJECT_SOURCE_DIR}/conf/examples"
  DESTINATION "${CMAKE_INSTALL_DOCDIR}" COMPONENT broker)
# The same unit for several brokers on one machine.
set(instance_unit "${PROJECT_BINARY_DIR}/systemd/belfry@.service")
file(MAKE_DIRECTORY "${PROJECT_BINARY_DIR}/systemd")
execute_process(
  COMMAND sed -f "${PROJECT_SOURCE_DIR}/systemd/instance.sed" "${PROJECT_SOURCE_DIR}/systemd/belfry.service"
  OUTPUT_FILE "${instance_unit}" COMMAND_ERROR_IS_FATAL ANY)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS
  "${PROJECT_SOURCE_DIR}/systemd/instance.sed" "${PROJECT_SOURCE_DIR}/systemd/belfry.service")
install(CODE "set(BELFRY_CONFIGURATION \"${PROJECT_SOURCE_DIR}/conf/belfry.toml\")
  set(BELFRY_UNITS \"${PROJECT_SOURCE_DIR}/systemd/belfry.service\" \"${instance_unit}\")
  set(BELFRY_MADE \"${PROJECT_BINARY_DIR}/systemd/installed\")" COMPONENT broker)
install(SCRIPT "${CMAKE_CURRENT_LIST_DIR}/install_service.cmake" COMPONENT broker)

# Manual pages and completion; belfry's are made from its tree of commands.
configure_file("${PROJECT_SOURCE_DIR}/docs/man/belfryd.8.in" "${PROJECT_BINARY_DIR}/man/belfryd.8" @ONLY)
install(FILES "${PROJECT_BINARY_DIR}/man/belfryd.8"
  DESTINATION "${CMAKE_INSTALL_MANDIR}/man8" COMPONENT broker)
if(TARGET belfry_cli)
  install(FILES "${PROJECT_BINARY_DIR}/man/belfry.1"
    DESTINATION "${CMAKE_INSTALL_MANDIR}/man1" COMPONENT broker)
  install(FILES "${PROJECT_BINARY_DIR}/man/belfry.bash" RENAME belfry
    DESTINATION "${CMAKE_INSTALL_DATADIR}/bash-completion/completions" COMPONENT broker)
  install(FILES "${PROJECT_BINARY_DIR}/man/_belfry"
    DESTINATION "${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions" COMPONENT broker)
  install(FILES "${PROJECT_BINARY_DIR}/man/belfry.fish"
    DESTINATION "${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d" COMPONENT broker)
endif()

include(BelfryPackage)
