"""Writes trades in a firm's own JSON, XML, fixed width or CSV, and reads them as a drafted client does."""

import json
import tomllib
from dataclasses import replace
from datetime import date
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

from adapters.mapping.rules.rules import MappingFile
from node.consortium.setup.settings import load_settings
from node.onboarding.mapping_tools.draft_options import DraftOptions
from node.onboarding.new_client.sample_source import detect_source
from node.onboarding.new_client.table_mapping import render_table_mapping
from node.onboarding.new_client.table_survey import TableSample
from node.pipeline.tables.base.limits import LINK_ROWS_MAX
from node.pipeline.tables.base.master_data import MasterDataLookup
from node.pipeline.tables.columns.source import TableSource
from node.pipeline.tables.link_file import LinkFile, build_finding_problem
from node.pipeline.tables.reader import read_table
from node.reporting.inspection.store_reader import load_current_state
from scenes.messages.table_links import MANAGER
from scenes.nodes.running_node import yakujo

TERMS = {"Side": "BUY", "ISIN": "JP3633400001", "TradeDate": "2026-11-20", "Price": "2800", "Currency": "JPY"}
WIDTH, TODAY = 14, date(2026, 11, 20)


def fund(code: str, quantity: int, **more) -> dict:
    return {"Account": code, "Quantity": quantity, **more}


def trade(number: str = "T-101", *funds: dict, **more) -> dict:
    """Return a trade, by default of 600 shares for F1 and 400 for F2. None removes a value."""
    whole = {"TradeId": number, **TERMS, "Allocation": [*funds] or [fund("F1", 600), fund("F2", 400)], **more}
    return {name: one for name, one in whole.items() if one is not None}


def as_json(*trades: dict, **around) -> bytes:
    return json.dumps({"Trade": trades, **around}, indent=1).encode()


def as_xml(*trades: dict, **around) -> bytes:
    return _write_element("Export", {"Trade": [*trades], **around}).encode()


def _write_element(name: str, value) -> str:
    if isinstance(value, list):
        return "".join(_write_element(name, one) for one in value)
    inner = (
        "\n" + "".join(_write_element(*one) for one in value.items()) if isinstance(value, dict) else value
    )
    return f"<{name}>{inner}</{name}>\n"


def _flatten(trades) -> list[dict]:
    rows = (one | part for one in trades for part in one["Allocation"])
    return [{name: str(text) for name, text in row.items() if name != "Allocation"} for row in rows]


def as_csv(*trades: dict) -> bytes:
    rows = _flatten(trades)
    return "".join(",".join(one) + "\n" for one in (rows[0], *(row.values() for row in rows))).encode()


def as_fixed(*trades: dict) -> bytes:
    return "".join(
        "".join(one.ljust(WIDTH) for one in row.values()) + "\n" for row in _flatten(trades)
    ).encode()


def list_fields(sample: dict) -> bytes:
    """Return the field list for `as_fixed`."""
    rows = (f"{name},{1 + WIDTH * at},{WIDTH}\n" for at, name in enumerate(_flatten([sample])[0]))
    return "".join(("Field,Start,Length\n", *rows)).encode()


@cache
def _load_trial_state():
    with TemporaryDirectory() as folder:
        yakujo("init", Path(folder, "sp1"))
        return load_current_state(load_settings(Path(folder, "sp1", "node.toml")))


class Drafted:
    """A mapping that is drafted from samples. given: as for `--column`, or after @ for `--answer`."""

    def __init__(self, samples: bytes | list[bytes], *given: str, fields: bytes | None = None) -> None:
        samples = [samples] if isinstance(samples, bytes) else samples
        columns = [tuple(one.split("=", 1)) for one in given if one[0] != "@"]
        answers = [tuple(one[1:].rsplit("=", 1)) for one in ("@tax:(JP, JPY)=none", *given) if one[0] == "@"]
        self._known, source = (
            MasterDataLookup(_load_trial_state(), MANAGER),
            detect_source(samples, fields, answers, "cp932"),
        )
        sample = TableSample(
            {str(at): one for at, one in enumerate(samples)}, self._known, "", TODAY, source=source
        )
        self.survey = sample.survey(sample.name_answers(DraftOptions(columns, answers=answers)))
        self.questions, self.text = list(self.survey.questions), render_table_mapping(self.survey)
        self.source = replace(
            TableSource.of(MappingFile.model_validate(tomllib.loads(self.text))), charset="cp932"
        )

    def read(self, raw: bytes) -> list[str]:
        """Describe each trade as "T-101 F1=600 commission 50", or by its first problem after "rejected"."""
        assert not self.questions, self.questions
        table = read_table(raw, self._known, LINK_ROWS_MAX, self.source)
        if isinstance(table, tuple):
            return [_describe_problem(build_finding_problem(one)) for one in table[:1]]
        file = LinkFile(table, raw, self._known, self.source.rule, headings=self.source.headings, today=TODAY)
        results = (file.read(one) for one, _ in file.iter_last_versions())
        found = [
            _describe_problem(one.problems[0]) if one.problems else _describe(one.messages[-1])
            for one in results
        ]
        return found or [*map(_describe_problem, file.problems)]


def _describe_problem(problem) -> str:
    return f"rejected {problem.field}, line {problem.line}: {problem.text}"


def _describe(message) -> str:
    if hasattr(message, "cancels"):
        return f"cancel {message.cancels}"
    words = [f"amend {message.replaces}" if message.replaces else message.reference]
    words += ["sell"] if message.terms.side == "sell" else []
    for one in getattr(message, "funds", None) or message.allocations:
        words.append(f"{one.account.code}={one.quantity.normalize():f}")
        if hasattr(one, "fees"):
            charges = {"commission": one.commission, **{fee.kind.value: fee.charge for fee in one.fees}}
            words += (f"{name} {each.amount.normalize():f}" for name, each in charges.items())
    return " ".join(words)
