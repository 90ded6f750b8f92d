# What find_package(cordwood) reads. The other libraries that the engine is made of are the system's.
include(CMakeFindDependencyMacro)
find_dependency(fmt)
find_dependency(Threads)
find_dependency(Boost 1.81 CONFIG COMPONENTS json)
find_dependency(OpenSSL 3.0 COMPONENTS Crypto SSL)
include(${CMAKE_CURRENT_LIST_DIR}/cordwoodTargets.cmake)
