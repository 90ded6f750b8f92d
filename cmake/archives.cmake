# The program links its dependencies statically where the system has their archives, because loading shared libraries costs every
# command more than most of its own work. Elsewhere it uses the shared libraries.

# cordwood_link_archives(<target> <names...>): links libNAME.a, or else libNAME.so. An archive must precede those that it uses.
function(cordwood_link_archives target)
  foreach(name IN LISTS ARGN)
    find_library(CORDWOOD_LIBRARY_${name} NAMES lib${name}.a ${name} REQUIRED)
    mark_as_advanced(CORDWOOD_LIBRARY_${name})
    cmake_path(GET CORDWOOD_LIBRARY_${name} FILENAME file)
    target_link_libraries(${target} PRIVATE $<BUILD_INTERFACE:${CORDWOOD_LIBRARY_${name}}> $<INSTALL_INTERFACE:-l:${file}>)
  endforeach()
endfunction()

# Since 2023, RE2 needs parts of Abseil, which only its pkg-config file lists.
function(cordwood_link_re2 target)
  find_package(PkgConfig QUIET)
  if(PKG_CONFIG_FOUND AND NOT CMAKE_CROSSCOMPILING)
    pkg_check_modules(CORDWOOD_RE2 QUIET re2)
  endif()
  set(abseil ${CORDWOOD_RE2_LIBRARIES})
  list(FILTER abseil INCLUDE REGEX "^absl_")
  cordwood_link_archives(${target} re2 ${abseil})
endfunction()

# cordwood_find_openssl(<components...>)
macro(cordwood_find_openssl)
  find_library(CORDWOOD_ARCHIVE_crypto NAMES libcrypto.a)
  mark_as_advanced(CORDWOOD_ARCHIVE_crypto)
  if(CORDWOOD_ARCHIVE_crypto)
    set(OPENSSL_USE_STATIC_LIBS TRUE)
  endif()
  find_package(OpenSSL 3.0 REQUIRED COMPONENTS ${ARGN})
endmacro()
