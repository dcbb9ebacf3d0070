"""A correction of a rejected message as an upload, so that Send previews, proposes and approves it."""

import hashlib
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import Final

from pydantic import BaseModel, ValidationError
from typing_extensions import override

from node.pipeline.clients.stored_upload import UploadHeader, pack_upload
from node.reporting.breaks.rejections.continued_rejections import find_correction
from node.reporting.breaks.rejections.unresolved_rejections import list_unresolved
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.uploads.corrections import CorrectableMessage, CorrectedMessage, Obstacle
from node.workflow.uploads.preview import Preview, Upload, preview_upload
from node.workflow.uploads.saved_layouts import LayoutFolder

_MARK: Final = b"\0yakujo correction\n"


class CorrectionRequest(BaseModel, frozen=True):
    """The content of a correction's upload. rejection: its id. texts: the changed cells, by their keys."""

    rejection: str
    texts: dict[str, str]

    def to_upload(self, name: str) -> Upload:
        """Return the upload that holds it."""
        return Upload(name, _MARK + self.model_dump_json().encode())


def read_request(upload: Upload) -> CorrectionRequest | None:
    """Return the correction in an upload; None if that is a spreadsheet."""
    try:
        is_marked = upload.file.startswith(_MARK)
        return CorrectionRequest.model_validate_json(upload.file.removeprefix(_MARK)) if is_marked else None
    except ValidationError:
        return None


@dataclass(frozen=True)
class CorrectionPreview(Preview):
    """A correction as it is read now. key: its rejection's, in the work queue.

    is_stored: this very correction has been sent.
    """

    corrected: CorrectedMessage = field(default_factory=CorrectedMessage)
    key: str = ""
    is_stored: bool = False

    @property
    @override
    def can_be_sent(self) -> bool:
        """Whether nothing is wrong with it."""
        return self.corrected.arrival is not None

    @property
    @override
    def is_sent(self) -> bool:
        """Whether it has been sent."""
        return self.is_stored

    @cached_property
    def raw(self) -> bytes:
        """The bytes of its proposal. The rejected message itself stays at its provider."""
        return pack_upload(UploadHeader(name=self.upload.name), self.upload.file)

    @property
    @override
    def digest(self) -> str:
        """The digest that the form of the Send button carries."""
        return self.effect

    @property
    @override
    def effect(self) -> str:
        """A digest of what is sent, and of the warning that its sender and approver have seen."""
        arrival, warning = self.corrected.arrival, repr(self.corrected.repeats).encode()
        return hashlib.sha256(self.raw + warning + (arrival.raw if arrival else b"")).hexdigest()


def preview_any_upload(
    view: StoreReader,
    institution: str,
    upload: Upload,
    answers: Mapping[str, str],
    layouts: LayoutFolder | None = None,
) -> Preview:
    """Read a correction, or else a spreadsheet as `preview_upload` does."""
    if (request := read_request(upload)) is None:
        return preview_upload(view, institution, upload, answers, layouts)
    unresolved = list_unresolved(view, institution)
    sent = find_correction(view.connection, request.rejection)
    rejection = next((one for one in unresolved if one.id == request.rejection), None)
    if sent is not None or rejection is None:
        is_own = sent is not None and sent.corrections[-1:] == (request.texts,)
        return CorrectionPreview(
            upload, corrected=CorrectedMessage(obstacle=Obstacle.ENDED), is_stored=is_own
        )
    message = CorrectableMessage(view, institution, rejection, unresolved)
    return CorrectionPreview(upload, corrected=message.correct(request.texts), key=rejection.refusal.key)
