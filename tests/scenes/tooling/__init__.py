"""The test run's own tools: the gate's choice, clocks, waits, the fork server and the source checks."""
