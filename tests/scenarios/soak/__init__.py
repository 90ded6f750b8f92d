"""The parts of test_soak.py: records and their checks, the clients, and the broker's resource use over time."""
