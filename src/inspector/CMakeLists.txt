# The inspector: HTTP + JSON endpoints over read-only snapshots of a broker or of a data directory, and the page that reads them.
cordwood_library(inspector DEPS cordwood_base cordwood_io cordwood_record cordwood_protocol cordwood_storage cordwood_remote_log cordwood_broker
                 cordwood_net cordwood_node cordwood_client cordwood_command cordwood_decoding cordwood_datadir Boost::json z)

find_package(Python3 COMPONENTS Interpreter REQUIRED)

# What the endpoints are, out of their one description.
set(generated ${PROJECT_BINARY_DIR}/generated/inspector)
add_custom_command(
  OUTPUT ${generated}/api.h ${generated}/api.cc
  COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tools/inspector_api.py ${CMAKE_CURRENT_SOURCE_DIR}/api.schema --cpp ${generated}
  DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/api.schema ${PROJECT_SOURCE_DIR}/tools/inspector_api.py
  COMMENT "Compiling the inspector's endpoints"
  VERBATIM)
target_sources(cordwood_inspector PRIVATE ${generated}/api.h ${generated}/api.cc)
set_source_files_properties(${generated}/api.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_include_directories(cordwood_inspector PUBLIC ${PROJECT_BINARY_DIR}/generated)

# The OpenAPI description is embedded with the page's files, also in a build without the page.
set(openapi ${generated}/openapi.json)
add_custom_command(
  OUTPUT ${openapi}
  COMMAND ${Python3_EXECUTABLE} -B ${PROJECT_SOURCE_DIR}/tools/inspector_openapi.py ${CMAKE_CURRENT_SOURCE_DIR}/api.schema ${openapi}
  DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/api.schema ${PROJECT_SOURCE_DIR}/tools/inspector_api.py ${PROJECT_SOURCE_DIR}/tools/inspector_openapi.py
  COMMENT "Generating the OpenAPI description"
  VERBATIM)

# The page: built by Vite from web/, packed, and put into the program as it is. npm is asked for the network only where
# web/node_modules is missing or older than its lock file.
find_program(CORDWOOD_NPM npm)
set(page_default OFF)
if(CORDWOOD_NPM AND EXISTS ${PROJECT_SOURCE_DIR}/web/package.json)
  set(page_default ON)
endif()
option(CORDWOOD_PAGE "build the inspector's page into the program (needs npm)" ${page_default})
set(page_assembler ${generated}/page_assets.S)
set(embed ${PROJECT_SOURCE_DIR}/tools/embed_page.py)
enable_language(ASM)
if(CORDWOOD_PAGE)
  if(NOT CORDWOOD_NPM)
    message(FATAL_ERROR "CORDWOOD_PAGE=ON needs npm; CORDWOOD_PAGE=OFF leaves the page out")
  endif()
  set(web ${PROJECT_SOURCE_DIR}/web)
  # The tests want more than the page is built with; who has all has what the page is built with, too.
  set(node_modules ${web}/node_modules/.for-page)
  set(fetch ${CORDWOOD_NPM} ci --omit=dev --silent --no-audit --no-fund)
  set(fetched ${node_modules})
  if(CORDWOOD_TESTS)
    set(node_modules ${web}/node_modules/.for-tests)
    set(fetch ${CORDWOOD_NPM} ci --silent --no-audit --no-fund)
    list(APPEND fetched ${node_modules})
  endif()
  file(GLOB_RECURSE page_sources CONFIGURE_DEPENDS ${web}/src/* ${web}/public/*)
  file(GLOB page_settings CONFIGURE_DEPENDS ${web}/*.json ${web}/*.ts ${web}/*.js ${web}/*.html)
  add_custom_command(
    OUTPUT ${node_modules}
    # All build trees share the packages, so another tree may have fetched them.
    COMMAND test ${node_modules} -nt package-lock.json || ${fetch}
    COMMAND test ${node_modules} -nt package-lock.json || ${CMAKE_COMMAND} -E touch ${fetched}
    DEPENDS ${web}/package-lock.json
    WORKING_DIRECTORY ${web}
    COMMENT "Fetching what the inspector's page is built with"
    VERBATIM)
  # What alone needs a network, for those who ask first whether there is one.
  add_custom_target(page_packages DEPENDS ${node_modules})
  # A directory of its own in each build tree: two of them may build at the same time.
  set(dist ${CMAKE_CURRENT_BINARY_DIR}/page)
  add_custom_command(
    OUTPUT ${page_assembler}
    COMMAND ${CORDWOOD_NPM} run --silent build -- --outDir ${dist} --emptyOutDir --logLevel warn
    COMMAND ${Python3_EXECUTABLE} ${embed} --out ${page_assembler} --openapi ${openapi} ${dist}
    DEPENDS ${node_modules} ${page_sources} ${page_settings} ${embed} ${openapi}
    WORKING_DIRECTORY ${web}
    COMMENT "Building the inspector's page"
    VERBATIM)
else()
  add_custom_command(
    OUTPUT ${page_assembler}
    COMMAND ${Python3_EXECUTABLE} ${embed} --out ${page_assembler} --openapi ${openapi}
    DEPENDS ${embed} ${openapi}
    VERBATIM)
endif()
# The packed files are read by the assembler, and made together with its file.
add_library(cordwood_page OBJECT ${page_assembler})
target_sources(cordwood_inspector PRIVATE $<TARGET_OBJECTS:cordwood_page>)
if(CORDWOOD_TESTS AND TARGET inspector_test)
  target_sources(inspector_test PRIVATE ${PROJECT_SOURCE_DIR}/src/broker/broker_testing.cc
                                        ${PROJECT_SOURCE_DIR}/src/broker/transactions/coordinator_testing.cc)
  set(described ${PROJECT_SOURCE_DIR}/web/src/lib/api.ts)
  add_test(NAME inspector.api_is_generated
           COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tools/inspector_api.py ${CMAKE_CURRENT_SOURCE_DIR}/api.schema --check ${described})
  set_tests_properties(inspector.api_is_generated PROPERTIES TIMEOUT 60)
endif()
