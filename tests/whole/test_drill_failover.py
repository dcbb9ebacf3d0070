from drilled import count_events, held

from node.trials.drill.rabbitmq import find_amqp_obstacle


def test_clients_carry_on_when_the_active_host_is_destroyed() -> None:
    """Twice: first the host with the ledger's replica, then the second machine."""
    report = held("failover", seconds=1, count=2)
    assert count_events(report, "kill -9") == 2
    assert count_events(report, "serves all") == 2
    assert (count_events(report, "reports the link"), count_events(report, "objects to")) == (3, 2)
    amqp = "" if find_amqp_obstacle() else "amqp, "
    assert count_events(report, f"links: {amqp}fix, folder, http, mqtt, sftp, sftp_server") == 1
    assert count_events(report, "the AMQP link is skipped") == (0 if amqp else 1)
