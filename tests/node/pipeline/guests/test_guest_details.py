"""A sponsor pays a guest only as two of its own users have approved."""

from contextlib import closing
from dataclasses import replace

from guest_trades import Hosting, allocation, hosting, report, rewrite, state_details
from scenes.messages.native_messages import affirmed
from scenes.nodes.guest_scene import add_guests, build_ssi, new_guest
from scenes.nodes.network_setup import BROKER
from scenes.settlement.complete_ssis import approve_ssis
from scenes.settlement.instructed_custodians import status

from node.pipeline.guests.updates import GuestUpdate
from node.pipeline.settlement.status.fund_status import list_settlement_statuses

OTHER = ("OTHRJPJT", "X-666")
APPROVED = ["NEWM", "B-100", "G-700", "GCUSJPJT"]
CHANGED = ["NEWM", "B-100", "X-666", "OTHRJPJT"]


async def approve_other(host: Hosting) -> None:
    update = GuestUpdate(guest=host.guest, before=host.guest, details=(build_ssi(*OTHER),))
    await add_guests(host.scene, host.node, update)


def read_status(host: Hosting):
    [(trade,)] = host.node.rows("SELECT DISTINCT trade FROM instruction")
    with closing(host.node.reading()) as connection:
        return list_settlement_statuses(connection, BROKER, trade)[-1]


async def test_an_affirmation_gets_the_ssi_and_only_a_correction_replaces_the_instruction(tmp_path):
    async with hosting(tmp_path) as host:
        await host.send(broker=report(), fix=affirmed("A1"))
        assert host.instructed() == APPROVED
        await approve_other(host)
        assert host.instructed() == APPROVED
        assert read_status(host).contradicted_by == ("guest_ssi",)
        correction = report(state_details(*OTHER), head="755=A2|71=1|795=A1|796=1")
        await host.send(broker=correction, fix=affirmed("A2"))
        assert host.instructed(r":23G:(\S+)") == ["NEWM", "CANC"]


async def test_a_changed_ssi_applies_to_a_side_that_the_guest_sent_before(tmp_path):
    async with hosting(tmp_path) as host:
        await host.send(fix=allocation())
        await approve_other(host)
        await host.send(broker=report())
        assert host.instructed() == CHANGED
        assert (await host.call("get_queue"))["items"] == []


async def test_the_replacement_of_an_amended_trade_gets_the_changed_ssi(tmp_path):
    async with hosting(tmp_path) as host:
        await host.send(broker=report(), fix=allocation())
        await approve_other(host)
        later = rewrite(report(head="755=A2|71=1|795=A1|796=1"), "64=20261125", "64=20261126")
        await host.send(broker=later, fix=affirmed("A2"))
        await host.send(custodian=status(host.instructed(r"SEME//(\S+)")[0], "IPRC//CAND"))
        assert host.instructed() == [*APPROVED, "CANC", *APPROVED[1:], *CHANGED]


async def test_the_guests_other_details_hold_until_the_sponsor_approves_them(tmp_path):
    async with hosting(tmp_path) as host:
        await host.send(broker=report(), fix=allocation(state_details(*OTHER)))
        assert host.instructed() == []
        [finding] = read_status(host).hold.list_findings()
        assert dict(finding.values) == {"text": "guest_details", "value": "OTHRJPJT, X-666"}
        await approve_other(host)
        assert host.instructed() == CHANGED


async def test_the_sponsors_other_details_hold_until_it_corrects_them(tmp_path):
    async with hosting(tmp_path) as host:
        await host.send(broker=report(state_details(*OTHER)), fix=affirmed("A1"))
        assert host.instructed() == []
        await host.send(broker=report(head="755=A2|71=1|795=A1|796=1"), fix=affirmed("A2"))
        assert host.instructed() == APPROVED


async def test_details_on_which_both_messages_agree_do_not_replace_an_ssi(tmp_path):
    async with hosting(tmp_path, replace(new_guest(), details=())) as host:
        await host.send(broker=report(state_details(*OTHER)), fix=allocation(state_details(*OTHER)))
        assert host.instructed() == []
        assert "Add it to the guest in Settings" in str((await host.call("get_queue"))["items"])
        await approve_other(host)
        assert host.instructed() == CHANGED


async def test_a_number_that_is_added_to_the_ssi_completes_a_held_instruction(tmp_path):
    at_dtc = replace(build_ssi(), place="DTCYUS33")
    async with hosting(tmp_path, replace(new_guest(), details=(at_dtc,))) as host:
        await approve_ssis(host.scene, host.node, BROKER, replace(at_dtc, own=build_ssi("BAGTJPJT").own))
        await host.send(broker=report(), fix=allocation())
        assert host.instructed() == []
        numbered = replace(at_dtc, own=replace(at_dtc.own, participant="00000901"))
        update = GuestUpdate(guest=host.guest, before=host.guest, details=(numbered,))
        await add_guests(host.scene, host.node, update)
        assert host.instructed(r"(?::23G:|REAG/DTCYID/)(\S+)") == ["NEWM", "00000901"]
