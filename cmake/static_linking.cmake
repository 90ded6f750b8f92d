# cordwood_link_statically(<program>): links everything except glibc into the program. It then runs on machines without our
# dependencies, and starts sooner.
#
# Our libraries name the shared versions of their dependencies, which is what projects that embed them expect. Here the complete
# static archives come first on the link line, and --as-needed then drops the shared libraries because nothing is left to resolve.
function(cordwood_link_statically program)
  target_link_options(${program} PRIVATE -static-libstdc++ -static-libgcc LINKER:--as-needed)
  foreach(name z deflate zstd lz4 snappy boost_json boost_container)
    find_library(CORDWOOD_ARCHIVE_${name} NAMES lib${name}.a)
    mark_as_advanced(CORDWOOD_ARCHIVE_${name})
    if(CORDWOOD_ARCHIVE_${name})
      target_link_options(${program} PRIVATE "LINKER:--whole-archive,${CORDWOOD_ARCHIVE_${name}},--no-whole-archive")
      set_property(TARGET ${program} APPEND PROPERTY LINK_DEPENDS ${CORDWOOD_ARCHIVE_${name}})
    else()
      message(WARNING "lib${name}.a was not found, so ${program} will need the shared library at run time.")
    endif()
  endforeach()

  # With these two functions replaced, a program that is built on Debian 12 runs on glibc 2.34.
  target_sources(${program} PRIVATE ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/older_glibc.cc)
  target_link_options(${program} PRIVATE LINKER:--wrap=_dl_find_object,--wrap=arc4random)

  # Debian 13's LZ4 uses the system's xxHash.
  find_library(CORDWOOD_ARCHIVE_xxhash NAMES libxxhash.a)
  mark_as_advanced(CORDWOOD_ARCHIVE_xxhash)
  if(CORDWOOD_ARCHIVE_xxhash)
    target_link_libraries(${program} PRIVATE ${CORDWOOD_ARCHIVE_xxhash})
  endif()

  get_target_property(fmt_type fmt::fmt TYPE)
  if(fmt_type STREQUAL "SHARED_LIBRARY" AND fmt_VERSION MATCHES "^(9|10)\\.")
    target_sources(${program} PRIVATE ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/static_fmt.cc)
    # The shared library that this replaces is optimized in every kind of build.
    set_source_files_properties(${CMAKE_CURRENT_FUNCTION_LIST_DIR}/static_fmt.cc PROPERTIES COMPILE_OPTIONS -O2)
  elseif(fmt_type STREQUAL "SHARED_LIBRARY")
    message(WARNING "Only fmt 9 and 10 can be built from its headers, so ${program} will need the shared fmt ${fmt_VERSION} at run time.")
  endif()
endfunction()
