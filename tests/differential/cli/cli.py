"""The same command lines given to Apache Kafka's tools and to ours: stdout, stderr and exit code must be the same.

  cli.py [-k REGEX] [--file NAME ...] [--brokers kafka|cordwood|both] [--everyday | --slow] [--list] [--show] [--self-test]

Kafka's tool works on one cluster and ours on another that had the same steps before, so commands that change something can be
compared. Both kinds of brokers are asked: a pair of Kafka's and a pair of Cordwood's. The cases are lines in cases/<tool>.txt:

  # a remark
  @topic NAME partitions=N [key=value ...]
  @records TOPIC PARTITION count=N [from=MS] [step=MS]      or one record as JSON: {"key": "k", "value": "v", "timestamp": 1, "headers": [["a", "b"]]}
  @delete_records TOPIC PARTITION before=OFFSET
  @commit GROUP TOPIC:PARTITION:OFFSET[:EPOCH] ... [assigned]     as a consumer that subscribed, or assigned itself partitions
  @member GROUP TOPIC ... [client=ID] [protocol=classic|consumer|share|streams]  it stays until  @leave GROUP
  @transaction ID [TOPIC PARTITION VALUE]                   left open
  @file NAME CONTENT                                        in the directory of the tools; \\n, \\t, \\r, \\u…
  @wait MS                                                  for what a broker applies after it has answered
  @remove NAME                                              a file or directory there
  @mask REGEX                                               what it finds becomes ‹masked›, in this file
  @only kafka|cordwood: REASON                              the steps and cases that follow, until  @only both
  @broker KEY=VALUE ...                                     the whole file runs on brokers of its own, with these settings
  @everyday ends                                            what follows is left out by --everyday, which ctest has

  ### what the case is about
  $ kafka-topics --bootstrap-server {broker} --list         {dead}: a port where nobody listens
  < a line for its stdin                                    <| the same without the newline
  ! slow                                                    it waits for a minute: only with --slow
  ! together                                                it needs no broker and no file: all such wait side by side, first
  ! kafka: REASON     ! cordwood: REASON                    only towards such a broker
  ! unordered: REASON                                       the lines of a stream may come in any order
  ! distinct: REASON                                        with unordered: a line may be repeated
  ! differs: REASON                                         on purpose; told when it no longer does
  ! retry: REASON                                           if the outputs differ, run it again; only for a command that changes nothing
  ! mask REGEX        ! drop REGEX                          here alone; what the second finds is left out
  ! seconds N                                               it runs for ever: ended after so long
  ! with --flag ...                                         words that only ours gets

A line of JSON or of a command that ends in \\ goes on in the next one. What differs from run to run is made equal by comparable_text.py.
quiet_output.py removes the noise that only Kafka's tools print. Every retry is printed and counted.
The text of --help is ours, but it must have every flag and sub-command that Kafka's has.
"""
import argparse
import os
import signal
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "..", "e2e"))
import harness  # noqa: E402
from case_files import Case, read_cases  # noqa: E402
from comparison import compare  # noqa: E402
from self_test import self_test  # noqa: E402


def main():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("ended by SIGTERM"))
    os.environ["CORDWOOD_BINARY"] = os.path.abspath(harness.binary())
    parser = argparse.ArgumentParser(description="Kafka's tools and ours, compared")
    parser.add_argument("-k", metavar="REGEX", help="only cases whose 'file: title' it matches")
    parser.add_argument("--file", action="append", metavar="NAME", help="only cases/NAME.txt")
    parser.add_argument("--cases", default=os.path.join(HERE, "cases"), help="the directory of the case files")
    parser.add_argument("--brokers", choices=["kafka", "cordwood", "both"], default="both")
    parser.add_argument("--everyday", action="store_true", help="only the beginning of each file")
    parser.add_argument("--slow", action="store_true", help="those that wait for a minute as well")
    parser.add_argument("--list", action="store_true", help="only list the cases")
    parser.add_argument("--show", action="store_true", help="print what both tools say, as it is")
    parser.add_argument("--keep", action="store_true", help="keep the directories")
    parser.add_argument("--self-test", action="store_true")
    arguments = parser.parse_args()
    if arguments.self_test:
        self_test(arguments)
        return
    # Transactions first: producer ids are counted, and other commands take some.
    paths = sorted((os.path.join(arguments.cases, name) for name in os.listdir(arguments.cases) if name.endswith(".txt")),
                   key=lambda path: (not path.endswith("kafka-transactions.txt"), path))
    if arguments.file:
        paths = [path for path in paths if os.path.basename(path)[:-len(".txt")] in arguments.file]
    if not paths:
        sys.exit("no such case file")
    if arguments.list:
        for path in paths:
            for case in read_cases(path):
                if isinstance(case, Case):
                    print(f"{case.name()}  {' '.join(case.marks)}")
        return
    begun = time.monotonic()
    comparison = compare(arguments, paths)
    failed = comparison.report()
    print(f"{time.monotonic() - begun:.0f} s")
    sys.exit(1 if failed else 0)


if __name__ == "__main__":
    main()
