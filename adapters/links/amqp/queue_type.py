"""Asks RabbitMQ for a queue's type. A stream attaches like a queue, but skips what came before the attach."""

from contextlib import suppress
from typing import Any, Final

import proton

_ADDRESS: Final = "/management"
_NULL_BODY: Final = b"\x00\x53\x77\x40"  # RabbitMQ requires a body, and proton omits an empty one


class QueueTypeQuery:
    """One request to RabbitMQ's management address, in a session of its own so that it may be refused."""

    def __init__(self, connection: Any, queue_address: str) -> None:
        self._session = connection.session()
        self._session.open()
        sender, self._receiver = self._session.sender(_ADDRESS), self._session.receiver(_ADDRESS)
        for link in (sender, self._receiver):
            link.source.address = link.target.address = _ADDRESS
            link.snd_settle_mode = proton.Link.SND_SETTLED
            link.properties = {proton.symbol("paired"): True}
            link.open()
        self._receiver.flow(1)
        request = proton.Message(id="queue type", address=queue_address, subject="GET", reply_to="$me")
        delivery = sender.delivery(sender.delivery_tag())
        sender.stream(bytes(request.encode()).removesuffix(_NULL_BODY) + _NULL_BODY)
        sender.advance()
        delivery.settle()

    def has_ended(self) -> bool:
        """Return whether the broker has answered or refused."""
        reply = self._receiver.current
        is_refused = (self._session.state | self._receiver.state) & proton.Endpoint.REMOTE_CLOSED
        return bool(is_refused or (reply is not None and not reply.partial))

    def finish(self) -> str:
        """End the session, and return the type, such as "stream"; empty if the broker has not given it."""
        reply, delivery = proton.Message(), self._receiver.current
        if delivery is not None and delivery.pending:
            with suppress(proton.MessageException):
                reply.decode(self._receiver.recv(delivery.pending))
        self._session.close()
        return str(reply.body.get("type", "")) if isinstance(reply.body, dict) else ""
