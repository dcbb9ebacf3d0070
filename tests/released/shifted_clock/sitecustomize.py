"""Shift the system clock of adapters.clock in each process that has this folder in its PYTHONPATH.

Unlike `use_clock`, this also reaches a node's child processes, such as the page's.
"""

import os
import time

_SHIFT, _real_time_ns = int(os.environ["CLOCK_SHIFT_NANOSECONDS"]), time.time_ns
time.time_ns = lambda: _real_time_ns() + _SHIFT
