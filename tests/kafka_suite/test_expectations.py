"""The list of expected failures must fail the suite whenever it is wrong."""

import unittest

import releases
from expectations import Expectations
from workers import Run

LIST = """
[[cause]]
kind = "plugin"
reason = "It needs a plugin."
error = "no plugin"
failing = ["A.always", "A.second[2]"]
excluded = ["B"]
"""
PASSED = Run("", "", brokers=1)
LISTED_ERROR = Run("", "there is no plugin", brokers=1)


class ExpectationsTest(unittest.TestCase):
    def test_only_the_listed_outcomes_are_accepted(self):
        for method, runs, problems in [
            ("A.other", [PASSED], []),
            ("A.other", [LISTED_ERROR], ["A.other"]),
            ("A.other", [Run("", "the JVM ended")], ["A.other"]),
            ("A.always", [LISTED_ERROR, LISTED_ERROR], []),
            ("A.always", [LISTED_ERROR, PASSED], ["A.always[2]"]),
            ("A.always", [Run("", "another error", brokers=1)], ["A.always"]),
            ("A.always", [Run("", "no plugin", brokers=1, crashed=True)], ["A.always"]),
            ("A.always", [], ["A.always"]),
            ("A.second", [PASSED, LISTED_ERROR], []),
            ("A.second", [LISTED_ERROR, PASSED], ["A.second[1]", "A.second[2]"]),
            ("A.second", [PASSED], ["A.second[2]"]),
        ]:
            with self.subTest(method=method, runs=runs):
                self.assertEqual([v.name for v in Expectations(LIST).judge(method, runs) if v.problem], problems)

    def test_a_pass_without_a_broker_is_not_counted(self):
        self.assertEqual(Expectations(LIST).judge("A.other", [Run("", "")]), [])

    def test_a_listed_test_must_exist(self):
        stale = Expectations(LIST).stale_entries([releases.Test("A.second", "", "", "")])
        self.assertEqual([verdict.name for verdict in stale], ["B", "A.always"])


if __name__ == "__main__":
    unittest.main()
