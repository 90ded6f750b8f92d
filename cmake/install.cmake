# cmake --install build/release --prefix DIR: the program, and the engine as libraries with their headers, which other projects
# find by find_package(cordwood) and link as cordwood::storage, cordwood::node and so on. examples/embed does.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

set(engine base io record protocol storage net broker node)
install(TARGETS cordwood RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT runtime)
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME development)
set(targets cordwood_settings cordwood_broker_records cordwood_build_info)
set_target_properties(cordwood_build_info PROPERTIES EXPORT_NAME build_info)
set_target_properties(cordwood_settings PROPERTIES EXPORT_NAME settings)
set_target_properties(cordwood_broker_records PROPERTIES EXPORT_NAME broker_records)
foreach(folder IN LISTS engine)
  list(APPEND targets cordwood_${folder})
  set_target_properties(cordwood_${folder} PROPERTIES EXPORT_NAME ${folder})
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
