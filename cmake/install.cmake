# Installation has two components. `runtime` is the program. `development` is the libraries with their headers and the files for
# find_package(cordwood); see docs/reference/embedding.md. Nothing that is installed names an absolute path, so it can be moved.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

list(TRANSFORM public_libraries PREPEND cordwood_ OUTPUT_VARIABLE targets)
if(CORDWOOD_PROGRAM)
  install(TARGETS cordwood RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT runtime)
  # Building the program is enough to install everything.
  add_dependencies(cordwood cordwood_cordwood)
endif()

set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME development)
target_include_directories(cordwood_settings INTERFACE $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}/cordwood>)
target_include_directories(cordwood_cordwood INTERFACE $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
install(FILES ${PROJECT_SOURCE_DIR}/src/cordwood/cordwood.h DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/cordwood)
set(engine ${public_folders})
list(REMOVE_ITEM engine cordwood)  # Its other headers are private.
foreach(folder IN LISTS engine)
  foreach(root ${PROJECT_SOURCE_DIR}/src ${PROJECT_BINARY_DIR}/generated)
    install(DIRECTORY ${root}/${folder} DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/cordwood OPTIONAL
            FILES_MATCHING PATTERN "*.h" PATTERN "*.inc" PATTERN "*_testing.h" EXCLUDE)
  endforeach()
endforeach()

# A header that has moved stays available under its old path.
set(moved_headers ${PROJECT_SOURCE_DIR}/cmake/moved_headers.txt)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${moved_headers})
file(STRINGS ${moved_headers} rows REGEX "^[^#]")
foreach(row IN LISTS rows)
  separate_arguments(paths UNIX_COMMAND ${row})
  list(POP_FRONT paths old new)
  file(CONFIGURE OUTPUT forwarding/${old} CONTENT "// This header has moved.\n#pragma once\n\n#include \"${new}\"\n")
endforeach()
install(DIRECTORY ${PROJECT_BINARY_DIR}/forwarding/ DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/cordwood)

install(TARGETS ${targets} EXPORT cordwood ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR}/cordwood)
install(EXPORT cordwood NAMESPACE cordwood:: FILE cordwoodTargets.cmake DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/cordwood)
write_basic_package_version_file(cordwoodConfigVersion.cmake COMPATIBILITY SameMinorVersion)
install(FILES ${PROJECT_SOURCE_DIR}/cmake/cordwoodConfig.cmake ${CMAKE_CURRENT_BINARY_DIR}/cordwoodConfigVersion.cmake
        DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/cordwood)
