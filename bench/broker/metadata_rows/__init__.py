"""The rows of `./dev bench metadata`.

changes.py    the requests that add topics, ACLs, quotas and groups
growth.py     the broker's CPU time for one change, at a usual size and at ten times that
failover.py   a broker takes over 10,000 partitions
"""
