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

set(installed_headers ${PROJECT_SOURCE_DIR}/cmake/installed_headers.txt)
set(moved_headers ${PROJECT_SOURCE_DIR}/cmake/moved_headers.txt)
set(kept_includes ${PROJECT_SOURCE_DIR}/cmake/kept_includes.txt)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${installed_headers} ${moved_headers} ${kept_includes})

# A header that has moved stays available under its old path. An internal one without a successor becomes empty.
set(forwarded "")
file(STRINGS ${moved_headers} rows REGEX "^[^#]")
foreach(row IN LISTS rows)
  separate_arguments(paths UNIX_COMMAND ${row})
  list(POP_FRONT paths old new)
  if(new STREQUAL "-")
    file(CONFIGURE OUTPUT forwarding/${old} CONTENT "// This header was internal, and is empty.\n#pragma once\n")
  else()
    file(CONFIGURE OUTPUT forwarding/${old} CONTENT "// This header has moved.\n#pragma once\n\n#include \"${new}\"\n")
  endif()
  list(APPEND forwarded ${old})
endforeach()

file(STRINGS ${kept_includes} rows REGEX "^[^#]")
foreach(row IN LISTS rows)
  separate_arguments(paths UNIX_COMMAND ${row})
  list(POP_FRONT paths header)
  list(TRANSFORM paths REPLACE ".+" "#include \"\\0\"\n")
  list(JOIN paths "" kept_by_${header})
endforeach()

file(STRINGS ${installed_headers} headers REGEX "^[^#]")
list(TRANSFORM headers REPLACE " +public$" "")
foreach(header IN LISTS headers)
  if(header STREQUAL "cordwood.h")
    set(root ${PROJECT_SOURCE_DIR}/src/cordwood)  # Programs include it as <cordwood/cordwood.h>.
  elseif(header IN_LIST forwarded)
    set(root ${PROJECT_BINARY_DIR}/forwarding)
  elseif(EXISTS ${PROJECT_SOURCE_DIR}/src/${header})
    set(root ${PROJECT_SOURCE_DIR}/src)
  else()
    set(root ${PROJECT_BINARY_DIR}/generated)
  endif()
  if(DEFINED kept_by_${header})
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${root}/${header})
    file(READ ${root}/${header} text)
    string(APPEND text "\n// For released programs.\n${kept_by_${header}}")
    set(root ${PROJECT_BINARY_DIR}/extended)
    file(CONFIGURE OUTPUT ${root}/${header} CONTENT "@text@" @ONLY)
  endif()
  cmake_path(GET header PARENT_PATH folder)
  install(FILES ${root}/${header} DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/cordwood/${folder})
endforeach()

install(TARGETS ${targets} EXPORT cordwood ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR}/cordwood)
install(EXPORT cordwood NAMESPACE cordwood:: FILE cordwoodTargets.cmake DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/cordwood)
# Programs written against one release keep working with every later one.
write_basic_package_version_file(cordwoodConfigVersion.cmake COMPATIBILITY AnyNewerVersion)
install(FILES ${PROJECT_SOURCE_DIR}/cmake/cordwoodConfig.cmake ${CMAKE_CURRENT_BINARY_DIR}/cordwoodConfigVersion.cmake
        DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/cordwood)
