"""The check that a network is a trial, in which one program may act for both sides."""

import tomllib
from pathlib import Path

from adapters.errors import YakujoError
from node.consortium.network.network_file import Network
from node.consortium.setup.package_data import shared_folder

_ONLY = "`yakujo client practise` acts as the counterparty, so it runs only in a trial from `yakujo init`"


class NoTrialError(YakujoError):
    """The network is not a trial network; the message gives the evidence."""


def check_trial(folder: Path, founded: Network, now: Network) -> None:
    """Raise NoTrialError unless this folder holds every key and all firms, past and present, are fictitious.

    That includes guests: the counterparty answers any open trade that the node can read.
    """
    plan = tomllib.loads((shared_folder("conf") / "plan.toml").read_text(encoding="utf-8"))
    made_up = {institution["lei"] for institution in plan["institutions"]}
    if founded.shadow:
        raise NoTrialError(f"{_ONLY}: this network is a shadow of production")
    if len(now.members) > 1 or len(founded.members) > 1:
        names = ", ".join(member.sp for member in max((now.members, founded.members), key=len))
        raise NoTrialError(f"{_ONLY}: this network has several members, {names}")
    if not founded.institutions:  # as after `init --alone`, whatever firms have been admitted since
        raise NoTrialError(f"{_ONLY}: this network was not founded with the fictitious trial firms")
    for institution in (*founded.institutions, *now.by_lei.values()):
        if institution.lei not in made_up:
            raise NoTrialError(f"{_ONLY}: {institution.name} is not one of the fictitious trial firms")
        if not (folder / "institutions" / institution.lei).is_dir():
            raise NoTrialError(f"{_ONLY}: the identity of {institution.name} is not in {folder}")
