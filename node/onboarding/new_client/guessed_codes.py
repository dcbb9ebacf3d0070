"""Finds the action codes that `client add` of release 0.6.0 may have saved without showing them."""

from collections.abc import Iterator

from node.pipeline.clients.client import Client
from node.pipeline.clients.table_client import TableClient
from node.pipeline.tables.action_codes import read_action_word


def describe_guessed_codes(client: Client) -> Iterator[str]:
    """Yield a warning for a mapping with doubtful codes and no key, which that release never wrote."""
    for mapping in client.settings.reads.values() if isinstance(client, TableClient) else ():
        rule, doubtful = client.mapping(mapping).table, list[str]()
        for name, action in rule.answers.items() if rule and rule.key is None else ():
            topic, _, code = name.partition(":")
            if topic == "action_code" and read_action_word(code) != action:
                doubtful.append(f"{code} = {action}")
        if doubtful:
            yield (
                f"release 0.6.0 may have guessed the action codes {', '.join(doubtful)}. Confirm them with "
                f"the firm, and correct them in the mapping {mapping}.toml. Setting `key` under [table] ends "
                "this warning"
            )
