"""The settings of the MQTT link in a client's file: the broker, and a topic for each direction."""

from collections.abc import Mapping
from pathlib import Path
from typing import Annotated, ClassVar, Literal, Self

from pydantic import Field, model_validator
from typing_extensions import override

from adapters.errors import YakujoError
from adapters.link import LinkSettings
from adapters.links.mqtt.access import MqttEndpoint, load_tls
from adapters.messages import CodedText
from adapters.secret_files import read_secret_text
from adapters.settings_text import HOST, is_loopback, pattern_validator

Topic = Annotated[
    str,
    Field(max_length=1_024),
    pattern_validator(r"[^+#]+", "write one whole topic, without + and #, such as yakujo/manager/in"),
]


class MqttLinkSettings(LinkSettings):
    """The [link] settings of a client that exchanges messages through an MQTT broker.

    in_topic: where the client publishes its messages. out_topic: where it hears answers.
    host, port: of the broker. Without `host` the node runs a broker itself, which listens at `listen`.
    user, password_file: as whom the node gets into the broker. For the node's own broker they are the
    client's: by default its name, and a password that the node makes. Nobody else may read the file.
    ca_file: of the authority that signed the broker's certificate; with it, or with `tls`, the connection is
    encrypted. certificate_file, key_file: the node's own, which its own broker needs to encrypt.
    protected_by_network: strangers can neither reach nor read an unencrypted connection, as in a VPN.
    version: of MQTT; the node's own broker speaks 3.1.1.
    identifier: by which the broker knows the node's session, which outlives a restart; by default the name of
    the client.
    status_topic: where the node says "up", and the broker "down" when the node is gone.
    content_type: what the answers are said to be, with MQTT 5, such as "application/json".
    """

    waits_for_port: ClassVar[bool] = True
    state_files = ("*.json", "broker/*.password")  # records of arrivals, and client passwords
    processes: ClassVar[Mapping[str, str]] = {"/data/mqtt/": "MQTT broker"}

    kind: Literal["mqtt"] = "mqtt"  # pyright: ignore[reportIncompatibleVariableOverride] - frozen
    in_topic: Topic
    out_topic: Topic
    host: Annotated[str, HOST] = ""
    port: int = Field(default=1883, ge=1, le=65_535)
    listen: Annotated[str, HOST] = "127.0.0.1"
    version: Literal["5", "3.1.1"] = "5"
    identifier: Annotated[str, Field(max_length=64)] = ""
    user: str = ""
    password_file: Path | None = None
    tls: bool = False
    ca_file: Path | None = None
    certificate_file: Path | None = None
    key_file: Path | None = None
    protected_by_network: Annotated[bool, Field(exclude_if=lambda one: not one)] = False
    status_topic: Topic | None = None
    content_type: Annotated[str, Field(max_length=256)] = ""
    bytes_max: int = Field(default=2_000_000, ge=1, le=60_000_000)

    @model_validator(mode="after")
    def _belongs_together(self) -> Self:
        if self.in_topic == self.out_topic:
            raise ValueError("in_topic and out_topic must differ: the node would read its own answers")
        if self.host and self.password_file and not self.user:
            raise ValueError("password_file needs user: set the user name")
        if bool(self.certificate_file) != bool(self.key_file):
            raise ValueError("certificate_file and key_file belong together: give both or none")
        if not self.host and (self.ca_file or self.tls):
            raise ValueError(
                "tls and ca_file are for a broker at `host`: the node's own needs certificate_file"
            )
        return self

    @property
    def is_own(self) -> bool:
        """Whether the node runs the MQTT broker itself, because no `host` is set."""
        return not self.host

    @property
    def address(self) -> str:
        """The MQTT broker's address as "host:port"."""
        return f"{self.host or self.listen}:{self.port}"

    @property
    @override
    def standby_obstacle(self) -> str:
        """The problem with the node's own broker, which acknowledges messages that only this host has."""
        own = "with [standby], the node's own MQTT broker would lose acknowledged messages at a takeover"
        return "" if self.host else f"{own}: set `host` to a broker that runs on neither host"

    @property
    @override
    def description(self) -> str:
        """A short description of the link: the broker's address and both topics."""
        broker = (
            f"MQTT {self.version} at {self.address}" if self.host else f"own MQTT broker at {self.address}"
        )
        return f"{broker}, topics {self.in_topic} and {self.out_topic}"

    @property
    @override
    def startup_files(self) -> tuple[Path, ...]:
        """The password, certificate and key files for an external broker; the node's own rereads them."""
        if self.is_own:
            return ()
        files = (self.password_file, self.ca_file, self.certificate_file, self.key_file)
        return tuple(file for file in files if file is not None)

    @property
    @override
    def listen_address(self) -> tuple[str, int] | None:
        """The host and port of the node's own MQTT broker; None for an external broker."""
        return None if self.host else (self.listen, self.port)

    @property
    @override
    def caution(self) -> str:
        """A warning about an unusable password or certificate file; else empty."""
        try:
            load_endpoint(self)
        except YakujoError as error:
            return str(error)
        return ""

    @property
    @override
    def exposure_warning(self) -> str:
        """A warning if the connection is unencrypted, and may leave this machine; else empty."""
        is_encrypted = self.tls or self.ca_file or self.certificate_file
        if is_encrypted or self.protected_by_network or is_loopback(self.host or self.listen):
            return ""
        needed = "tls = true" if self.host else "certificate_file, key_file"
        return CodedText("link_unencrypted", address=self.address, settings=needed)


def load_endpoint(settings: MqttLinkSettings) -> MqttEndpoint:
    """Load the password and certificates for an external broker.

    Raises MqttCertificateError or SecretFileError.
    """
    password = read_secret_text(settings.password_file) if settings.password_file else None
    tls = None
    if settings.tls or settings.ca_file or settings.certificate_file:
        tls = load_tls(settings.ca_file, settings.certificate_file, settings.key_file)
    is_new = settings.version == "5"
    return MqttEndpoint(settings.host, settings.port, is_new, settings.user or None, password, tls)
