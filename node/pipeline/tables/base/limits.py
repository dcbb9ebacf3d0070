"""Size limits of a table."""

from typing import Final

BYTES_MAX: Final = 5_000_000
UNPACKED_BYTES_MAX: Final = 10_000_000
ROWS_MAX: Final = 1_000
# Nobody previews a link's files.
LINK_BYTES_MAX: Final = 20_000_000
LINK_UNPACKED_BYTES_MAX: Final = 50_000_000
LINK_ROWS_MAX: Final = 100_000
DOCUMENT_PATHS_MAX: Final = 1_000
DOCUMENT_CELLS_MAX: Final = 10_000_000
PATH_CHARACTERS_MAX: Final = 400
VALUE_CHARACTERS_MAX: Final = 4_096
