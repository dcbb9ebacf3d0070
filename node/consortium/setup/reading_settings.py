"""The table [reading] of a client's file."""

from typing import Literal, TypeAlias

from pydantic import BaseModel, ConfigDict

NoticeType: TypeAlias = Literal["MT513", "8", "AE"]
"""The types that are read and may only inform. Any other could correct or cancel an agreed trade."""


class ReadingSettings(BaseModel):
    """Settings for reading a client's standard messages.

    all_parties: read every MT or ISO 20022 field that names the fund or the asset manager, even if the usual
    one does. lone_local_commission: what a local broker's commission is in a message with no other
    commission. informs: the types that are only recorded: `MT513`, `8`, `AE`, or any that is not under
    [reads], such as `MT599`.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    all_parties: bool = True
    lone_local_commission: Literal["fee", "commission"] = "fee"
    informs: tuple[str, ...] = ()
