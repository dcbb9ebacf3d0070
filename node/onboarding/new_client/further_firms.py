"""Add a firm to the file of a custodian that already settles for another. The file keeps its comments."""

import re
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import Any, Final

import tomli_w

from adapters.toml_text import parse_toml
from canonical.settlement.participants import find_custodian
from canonical.trade import SettlementSide
from node.consortium.setup.cards import SetupError
from node.consortium.setup.settings import ClientSettings, load_client_settings, load_settings_file
from node.core.base.private_file import make_private_folder, write_private
from node.onboarding.new_client.client_files import ClientFiles
from node.onboarding.new_client.standard_questions import VOUCHED
from node.pipeline.clients.settings_files import mappings_folder

_BIC_OF_BANK: Final = 8  # characters before the branch code
_STEM_MAX: Final = 43  # characters of a client's name that leave room for an LEI
_ACCOUNTS: Final = "safekeeping_accounts"
_FIRMS: Final = "further_firms"


def is_further_firm(files: ClientFiles, lei: str, *, replace: bool) -> bool:
    """Return whether a custodian's file is to be extended, and not drafted anew."""
    if not (path := _locate(files)).exists():
        return False
    if replace and not files.active.exists() and _FIRMS.encode() not in path.read_bytes():
        return False
    client = load_client_settings(path)
    return bool(client.instructions) and (client.institution != lei or client.further_firms is not None)


def draft_further_firm(
    files: ClientFiles,
    lei: str,
    banks: Sequence[str],
    list_sides: Callable[[str], Iterable[SettlementSide | None]],
) -> ClientSettings:
    """Write a draft that has the firm, and return the firm's client. Raises SetupError, SettingsError.

    list_sides: gives a firm's own side in each of its SSIs.
    """
    before = load_client_settings(path := _locate(files))
    if before.bic and {one.removesuffix("XXX") for one in banks} != {before.bic.removesuffix("XXX")}:
        raise SetupError(f"{path} is for {before.bic}: give that as --custodian, or choose another name")
    if own := next((one for one in before.list_per_firm() if one.institution == lei), None):
        if path == files.active:
            raise SetupError(f"{path} already has {lei}: edit it, and run `yakujo reload`")
        return own
    if any(VOUCHED.encode() in one.read_bytes() for one in mappings_folder(before).glob("*.toml")):
        raise SetupError(f"{path} has a place of trade for which only one firm vouches: choose another name")
    text = re.sub(rf"(?m)^{_FIRMS} *= *\[\].*\n", "", path.read_text(encoding="utf-8-sig"))
    if _ACCOUNTS not in before.model_fields_set:
        line = re.search(r"(?m)^institution *=.*\n", text)
        at, accounts = line.end() if line else 0, _list_accounts(list_sides(before.institution), banks)
        text = text[:at] + tomli_w.dumps({_ACCOUNTS: accounts}) + text[at:]
    name, accounts = f"{before.name[:_STEM_MAX]}-{lei}", _list_accounts(list_sides(lei), banks)
    text += f"\n[[{_FIRMS}]]\n" + tomli_w.dumps({"name": name, "institution": lei, _ACCOUNTS: accounts})
    load_settings_file(path, ClientSettings, text.encode())  # not every link can be shared
    make_private_folder(files.draft.parent)
    write_private(files.draft, text.encode())
    return load_client_settings(files.draft).list_per_firm()[-1]


def check_activation(files: ClientFiles) -> None:
    """Raise SetupError if a draft would overwrite an active file, unless it only adds firms to that."""
    if not (files.active.exists() and load_client_settings(files.draft).further_firms):
        files.check_unused(replace=True)
        return
    active: dict[str, Any] = parse_toml(files.active.read_bytes())
    draft: dict[str, Any] = parse_toml(files.draft.read_bytes())
    draft[_FIRMS] = draft[_FIRMS][: len(active.setdefault(_FIRMS, []))]
    active.setdefault(_ACCOUNTS, draft.setdefault(_ACCOUNTS, []))
    if draft != active:
        raise SetupError(
            f"{files.draft} differs from {files.active} in more than its new firms:"
            " delete the draft, and repeat `yakujo client add`"
        )


def _locate(files: ClientFiles) -> Path:
    return files.draft if files.draft.exists() else files.active


def _list_accounts(sides: Iterable[SettlementSide | None], banks: Sequence[str]) -> list[str]:
    wanted = {one[:_BIC_OF_BANK] for one in banks}
    kept = (one for one in sides if (find_custodian(one) or "")[:_BIC_OF_BANK] in wanted)
    return sorted({one.account for one in kept if one and one.account})
