"""The settings of the AMQP link in a client's file: the broker, and a queue for each direction."""

from pathlib import Path
from typing import Annotated, Literal, Self
from urllib.parse import quote

from pydantic import AfterValidator, Field, model_validator
from typing_extensions import override

from adapters.charsets import find_codec
from adapters.link import LinkSettings
from adapters.settings_text import HOST, is_loopback, pattern_validator

QueueName = Annotated[
    str,
    Field(max_length=255),
    pattern_validator(r"[^\x00-\x1f]+", "write the queue's name, such as trades.in"),
]


def _codec(name: str) -> str:
    if not (codec := find_codec(name)):
        raise ValueError('write a character set such as "utf-8" or "cp932"')
    return codec


class AmqpLinkSettings(LinkSettings):
    """The [link] settings of a client that exchanges messages through queues of an AMQP 1.0 broker.

    broker: the product, which decides how queues are addressed.
    in_queue: where the client puts its messages. out_queue: where the node puts answers.
    port: by default 5671, or 5672 without `tls`. virtual_host: if the broker has several.
    user, password_file: the node's login. Without them it logs in by its certificate, or anonymously.
    ca_file: the authority that signed the broker's certificate; by default those of the system.
    server_name: the name in that certificate, if it is not `host`.
    certificate_file, key_file: the node's own, if the broker asks for one.
    container_id: the name by which the broker knows the node; by default made from the client's name.
    answer_body: "bytes" is a data section (JMS BytesMessage), "text" a string (JMS TextMessage).
    charset: text bodies are converted to and from it; bytes never are. Answers default to their format's.
    content_type: of the answers, such as "application/json".
    idle_seconds: a connection on which the broker is silent for this long counts as lost.
    """

    state_files = ("*.json",)  # the origins of the latest messages
    watched_certificates = ("certificate_file",)

    kind: Literal["amqp"] = "amqp"  # pyright: ignore[reportIncompatibleVariableOverride] - frozen
    broker: Literal["rabbitmq", "artemis", "ibm-mq", "other"]
    host: Annotated[str, Field(min_length=1), HOST]
    port: int | None = Field(default=None, ge=1, le=65_535)
    virtual_host: Annotated[str, Field(max_length=255)] = ""
    in_queue: QueueName
    out_queue: QueueName
    user: Annotated[str, Field(max_length=255)] = ""
    password_file: Path | None = None
    tls: bool = True
    ca_file: Path | None = None
    server_name: Annotated[str, HOST] = ""
    certificate_file: Path | None = None
    key_file: Path | None = None
    container_id: Annotated[str, Field(max_length=200)] = ""
    answer_body: Literal["bytes", "text"] = "bytes"
    charset: Annotated[str, AfterValidator(_codec)] = "utf-8"
    content_type: Annotated[
        str, Field(max_length=255), pattern_validator(r"[ -~]*", "write a type such as application/json")
    ] = ""
    idle_seconds: int = Field(default=60, ge=2, le=3_600)
    bytes_max: int = Field(default=2_000_000, ge=1, le=60_000_000)

    @model_validator(mode="after")
    def _check_combinations(self) -> Self:
        if self.in_queue == self.out_queue:
            raise ValueError("in_queue and out_queue must differ: the node would read its own answers")
        if bool(self.user) != bool(self.password_file):
            raise ValueError("user and password_file belong together: give both or none")
        if bool(self.certificate_file) != bool(self.key_file):
            raise ValueError("certificate_file and key_file belong together: give both or none")
        if not self.tls and (self.ca_file or self.certificate_file or self.server_name):
            raise ValueError("ca_file, certificate_file and server_name need TLS: remove `tls = false`")
        if self.broker == "rabbitmq" and "/queues/" in (self.in_queue[:8], self.out_queue[:8]):
            raise ValueError("write the queue's name alone: the node puts /queues/ before it")
        return self

    @property
    def tcp_port(self) -> int:
        """The broker's port, or the standard one."""
        return self.port or (5671 if self.tls else 5672)

    @property
    def address(self) -> str:
        """The broker's address as "host:port"."""
        return f"{self.host}:{self.tcp_port}"

    @property
    def open_hostname(self) -> str:
        """The host name in the AMQP open frame, by which a broker chooses the virtual host."""
        if self.broker == "rabbitmq" and self.virtual_host:
            return f"vhost:{self.virtual_host}"
        return self.virtual_host or self.server_name or self.host

    def queue_address(self, queue: str) -> str:
        """Return the AMQP address of a queue at this broker."""
        return f"/queues/{quote(queue, safe='')}" if self.broker == "rabbitmq" else queue

    @property
    @override
    def sends_text(self) -> bool:
        """Whether answers are strings."""
        return self.answer_body == "text"

    @property
    @override
    def description(self) -> str:
        """A short description of the link: the broker's address and both queues."""
        return f"AMQP at {self.address}, queues {self.in_queue} and {self.out_queue}"

    @property
    @override
    def startup_files(self) -> tuple[Path, ...]:
        """The password, certificate and key files."""
        files = (self.password_file, self.ca_file, self.certificate_file, self.key_file)
        return tuple(file for file in files if file is not None)

    @property
    @override
    def caution(self) -> str:
        """A warning about unencrypted traffic to another machine."""
        if self.tls or is_loopback(self.host):
            return ""
        return f"trades and passwords travel to {self.address} unencrypted: remove `tls = false`"
