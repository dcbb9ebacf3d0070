"""Exit codes of the commands and of the running node."""

ENDED = 0
FOUND = 1  # the command ran and found problems
NOT_DONE = 2  # an operator must fix something first
LACKS_CONTRACT = 3  # `status` only: matching waits until the named release is installed
STOPPED = 70  # sysexits.h EX_SOFTWARE: the node must stop until an operator has checked it
TRY_AGAIN = 75  # sysexits.h EX_TEMPFAIL: a dependency is unavailable; a restart may help
