"""Unpacks a zip file that holds exactly one file. Others, such as workbooks, go to the client's format."""

import struct
import zipfile
import zlib
from typing import BinaryIO, Final, cast

from adapters.errors import YakujoError
from adapters.messages import CodedText
from canonical.problems import Rule

_SIGNATURE: Final = b"PK\x03\x04"
_BLOCK_BYTES: Final = 1 << 18
_METHODS: Final = (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED)  # zipfile unpacks the others without a limit
_ENCRYPTED: Final = 0x1
_DAMAGE: Final = (
    zipfile.BadZipFile,
    zlib.error,
    struct.error,
    EOFError,
    OverflowError,
    RuntimeError,
    ValueError,
)


class ZipRejectedError(YakujoError):
    """The file in a zip file cannot be unpacked. text: cause and remedy, for the client."""

    def __init__(self, rule: Rule, text: str) -> None:
        super().__init__(text)
        self.rule = rule
        self.text = text


def is_zip(file: BinaryIO) -> bool:
    """Return whether a file begins as a zip file, and rewind it."""
    file.seek(0)
    head = file.read(len(_SIGNATURE))
    file.seek(0)
    return head == _SIGNATURE


def unpack_single_file(packed: BinaryIO, target: BinaryIO, bytes_max: int) -> bool:
    """Unpack the only file into `target`; return False if `packed` is no zip file of one file.

    Raises ZipRejectedError, and OSError for a fault of the node's disk.
    """
    size = packed.seek(0, 2)
    try:
        archive = zipfile.ZipFile(cast("BinaryIO", _BoundedReads(packed)))
    except (*_DAMAGE, OSError):  # OSError: a seek to a damaged offset
        return False
    names = [(one.filename.replace("\\", "/"), one) for one in archive.infolist()]
    files = [one for name, one in names if not name.endswith("/") and not name.startswith("__MACOSX/")]
    if len(files) != 1 or not 0 <= files[0].header_offset < size:
        return False
    if files[0].flag_bits & _ENCRYPTED or files[0].compress_type not in _METHODS:
        raise ZipRejectedError(Rule.UNSUPPORTED, CodedText("link_zip_unsupported"))
    if files[0].file_size > bytes_max:  # zipfile yields no more than the stated size
        raise ZipRejectedError(Rule.TOO_LARGE, CodedText("link_zip_too_large", bytes_max=bytes_max))
    try:
        with archive.open(files[0]) as source:
            while block := source.read(_BLOCK_BYTES):
                target.write(block)
    except _DAMAGE as error:
        raise ZipRejectedError(Rule.UNDECODABLE, CodedText("link_zip_damaged")) from error
    target.flush()
    return True


class _BoundedReads:
    """A file that refuses large reads: zipfile loads a directory of any size at once."""

    def __init__(self, file: BinaryIO) -> None:
        self._file = file
        self.seek, self.tell, self.seekable = file.seek, file.tell, file.seekable

    def read(self, size: int = _BLOCK_BYTES) -> bytes:
        """Read up to one block. Raises ValueError if more is asked for."""
        if size > _BLOCK_BYTES:
            raise ValueError("the directory lists many files")
        return self._file.read(size)
