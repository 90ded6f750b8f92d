# cordwood_schema(<folder> PREFIX <include path> NAMESPACE <C++ namespace> NAME <what one is called> UNITS <n>
#                 SCHEMAS <files...> [HOT <names...>])
#
# Compiles .schema files (docs/contributing/formats/schema_language.md) into library cordwood_<folder>: one header a file under
# <build>/generated/<PREFIX>/, all functions in UNITS translation units. random_<NAME>s_testing.cc, which fills them with
# random contents, becomes library cordwood_<folder>_<NAME>_testing; link it to the tests that want it.
# The schemas that HOT names, without number and extension, get a unit of their own, which counts as hot code (units.cmake).

file(GLOB CORDWOOD_SCHEMA_COMPILER RELATIVE ${PROJECT_SOURCE_DIR}/tools ${PROJECT_SOURCE_DIR}/tools/schema_*.py)
find_package(Python3 COMPONENTS Interpreter REQUIRED)

function(cordwood_schema folder)
  cmake_parse_arguments(ARG "" "PREFIX;NAMESPACE;NAME;UNITS" "SCHEMAS;HOT" ${ARGN})
  set(root ${PROJECT_BINARY_DIR}/generated)
  set(out ${root}/${ARG_PREFIX})
  set(headers ${out}/every_${ARG_NAME}.h)
  foreach(schema IN LISTS ARG_SCHEMAS)
    cmake_path(GET schema STEM stem)
    string(REGEX REPLACE "^[0-9]+_" "" stem ${stem})
    list(APPEND headers ${out}/${stem}.h)
  endforeach()
  set(units "")
  math(EXPR last "${ARG_UNITS} - 1")
  foreach(i RANGE ${last})
    list(APPEND units ${out}/${ARG_NAME}s_${i}.cc)
  endforeach()
  foreach(unit IN LISTS units)
    cordwood_set_unit_options(${unit} ${folder} OFF)
  endforeach()
  if(ARG_HOT)
    list(APPEND units ${out}/${ARG_NAME}s_hot.cc)
    cordwood_set_unit_options(${out}/${ARG_NAME}s_hot.cc ${folder} ON)
  endif()
  list(TRANSFORM ARG_HOT PREPEND --hot=)
  list(TRANSFORM CORDWOOD_SCHEMA_COMPILER PREPEND ${PROJECT_SOURCE_DIR}/tools/ OUTPUT_VARIABLE compiler)
  set(testing ${out}/random_${ARG_NAME}s_testing)
  add_custom_command(
    OUTPUT ${headers} ${units} ${testing}.h ${testing}.cc
    COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tools/schema_compiler.py --out ${root} --prefix ${ARG_PREFIX}
            --namespace ${ARG_NAMESPACE} --name ${ARG_NAME} --units ${ARG_UNITS} ${ARG_HOT} ${ARG_SCHEMAS}
    DEPENDS ${ARG_SCHEMAS} ${compiler}
    COMMENT "Compiling the schemas of ${ARG_PREFIX}"
    VERBATIM)
  target_sources(cordwood_${folder} PRIVATE ${units} ${headers})
  if(PROJECT_IS_TOP_LEVEL)
    # generated_sources: all of them and nothing compiled, for lint.
    add_custom_target(${folder}_${ARG_NAME}_sources DEPENDS ${headers} ${units})
    if(NOT TARGET generated_sources)
      add_custom_target(generated_sources)
    endif()
    add_dependencies(generated_sources ${folder}_${ARG_NAME}_sources)
  endif()
  target_include_directories(cordwood_${folder} PUBLIC $<BUILD_INTERFACE:${root}>)
  if(CORDWOOD_TESTS)
    add_library(cordwood_${folder}_${ARG_NAME}_testing STATIC ${testing}.cc ${testing}.h)
    target_link_libraries(cordwood_${folder}_${ARG_NAME}_testing PUBLIC cordwood_${folder})
    cordwood_set_unit_options(${testing}.cc ${folder} OFF)
  endif()
endfunction()
