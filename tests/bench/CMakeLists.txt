set(generator ${PROJECT_SOURCE_DIR}/bench/broker/generator)
cordwood_test(load_generator_test DEPS cordwood_protocol cordwood_record
              SOURCES load_generator_test.cc ${generator}/batches.cc ${generator}/clients.cc ${generator}/options.cc
                      ${generator}/pipeline.cc ${generator}/worker.cc)
