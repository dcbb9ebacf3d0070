"""The FIX link passes on a client's rejects with the delivery that they cite, and answers none."""

from pathlib import Path

from scenes.peers.fix_peers import BareClient, Inbox, deliver, free_port, report, running, session, value
from scenes.tooling.waits import until

from adapters.origin_marks import REJECTS


async def test_each_reject_arrives_with_its_delivery(tmp_path: Path):
    own, inbox = session("a", "acceptor", free_port()), Inbox()
    peer = BareClient(own.target_comp_id, target=own.sender_comp_id)
    async with running([own], tmp_path, inbox) as link:
        await peer.connect(own.port)
        await deliver(link, "a", "first", report("R1"))
        await link.order("a", "resend", 1)
        await until(lambda: sum(value(raw, 35) == "AS" for raw in peer.heard) == 2)
        sent, resent = (value(raw, 34) for raw in peer.heard if value(raw, 35) == "AS")
        for raw, expected in (
            (peer.framed("3", (45, sent)), "first"),
            (peer.framed("j", (45, resent), (372, "AS"), (380, "0")), "first"),
            (peer.framed("3", (45, "1")), ""),  # the logon
            (peer.framed("j", (58, "incomplete")), ""),
            (peer.framed("3", (58, "incomplete")), ""),
            (peer.framed("3", (45, "x")), ""),
            (peer.framed("3", (45, sent), (373, "77"), (9999, "own")), "first"),
            (peer.framed("3", (45, sent), (58, "no\x01tag")), "first"),
            (peer.framed("3", (45, sent), number=50), "first"),
        ):
            inbox.arrivals.clear()
            peer.write(raw)
            await until(lambda: inbox.arrivals or peer.rejects())
            assert peer.rejects() == []
            assert [one.origin.partition(REJECTS)[2] for one in inbox.arrivals] == [expected]
        await peer.close()
