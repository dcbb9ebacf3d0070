"""The drafting step of `yakujo client add`: a client's settings and its table's mapping."""

from collections.abc import Sequence
from dataclasses import replace
from itertools import chain
from pathlib import Path
from typing import Any

from node.cli.client_addition import Addition
from node.cli.client_questions import exit_on_questions
from node.cli.client_screen import Rank
from node.cli.table_interview import hold_interview, list_sample_faults, print_contract
from node.consortium.setup.cards import SetupError
from node.onboarding.mapping_tools.client_file import read_client_file
from node.onboarding.mapping_tools.draft_options import DraftOptions
from node.onboarding.new_client.blotter_client import list_blotter_remarks
from node.onboarding.new_client.client_files import NewClient
from node.onboarding.new_client.contract_text import list_remarks
from node.onboarding.new_client.drafts import (
    INBOUND_FILE,
    draft_custodian,
    draft_file_client,
    draft_fix_client,
    is_fix_log,
)
from node.onboarding.new_client.market_remarks import list_market_remarks
from node.onboarding.new_client.sample_dialect import draft_table_dialect
from node.onboarding.new_client.sample_source import list_layout_names
from node.onboarding.new_client.standard_questions import ask_about_custodian
from node.onboarding.new_client.table_mapping import render_table_mapping
from node.onboarding.new_client.table_survey import TableSample
from node.pipeline.tables.base.master_data import MasterDataLookup


def draft_client(
    new: Addition,
    samples: Sequence[Path],
    fields: Path | None,
    banks: Sequence[str],
    session: dict[str, Any],
    *,
    options: DraftOptions,
) -> NewClient:
    """Draft a client from its samples, or a custodian from its BICs. Raises SetupError."""
    if bool(samples) == bool(banks):
        raise SetupError("give either --sample FILE or --custodian BIC, or --handover FOLDER")
    if samples and (fields or not is_fix_log(samples[0])):
        raws = [*map(read_client_file, samples)]
        described = fields.read_bytes() if fields else None
        new.questions.choose_layout(list_layout_names(raws, described, options.charset))
    draft = new.questions.apply(
        lambda answers: _draft(
            new, samples, fields, banks, session, options=replace(options, answers=answers)
        )
    )
    for question in draft.questions:
        new.questions.ask(question)
    return draft


def _draft(
    new: Addition,
    samples: Sequence[Path],
    fields: Path | None,
    banks: Sequence[str],
    session: dict[str, Any],
    *,
    options: DraftOptions,
) -> NewClient:
    name, firm = new.files.name, new.firm
    sample = samples[0] if samples else None
    link = {key: value for key, value in session.items() if value}
    if sample and not fields and is_fix_log(sample):
        sender, has_files = link.pop("sender", ""), link.pop("files", False)
        if has_files and link:
            raise SetupError("--host, --port and --allow are for a session: leave them or --files out")
        return draft_fix_client(
            name,
            firm.lei,
            sample,
            sender,
            None if has_files else link,
            options.counterparty,
            answers=options.answers,
            role=firm.role,
        )
    link.pop("files", None)  # every other client exchanges files anyway
    if link:
        raise SetupError("--sender, --host, --port and --allow need a FIX log as the sample: leave them out")
    return (
        draft_file_client(name, firm, samples, fields, options)
        if sample
        else ask_about_custodian(
            draft_custodian(name, firm.lei, banks), options.answers, new.list_places(), firm.bic
        )
    )


def add_table_mapping(new: Addition, draft: NewClient, options: DraftOptions) -> NewClient:
    """Read a saved draft's sample, and save its contract. Exit if questions stay open."""
    with (plan := new.plan()).run([]) as run:
        known = MasterDataLookup(run.parser.directory.state, new.firm.lei, codes=dict(new.codes))
        survey = hold_interview(
            TableSample(
                {"": draft.sample, **draft.further_samples},
                known,
                options.counterparty,
                plan.today,
                is_blotter=options.is_blotter,
                source=draft.source,
            ),
            new.questions,
        )
    with new.screen.capture(Rank.DETAIL):
        print_contract(new.files.name, survey)
    remarks = chain(list_remarks(survey), list_market_remarks(survey, plan.list_ssis(new.firm.lei)))
    for remark in list_blotter_remarks(survey.files) if options.is_blotter else remarks:
        new.screen.add_check(remark)
    if not options.is_blotter:
        draft.settings["dialect"] = draft_table_dialect(survey.file)
    mappings = draft.mappings | {INBOUND_FILE: render_table_mapping(survey)}
    new.files.save(draft := NewClient(draft.settings, mappings, (), draft.sample, draft.further_samples))
    faults = list_sample_faults(survey) if survey.questions else ()
    exit_on_questions(new.files.name, new.questions, new.screen, faults)
    return draft
