"""The code style rules, each a function that lists a source's violations; test_tidy.py applies them."""

import ast
import fnmatch
import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

from adapters.catalog import FORMATS, LINKS
from node.pipeline.contracts.determinism import lint_module

LAYERS = ("canonical", "adapters", "node")  # each imports only those before it

# The packages of node/ and their parts. A package imports only the packages before it, and a part only the
# parts before it. A package without parts has no order inside.
PACKAGES = {
    "core": ("base", "ledger", "keys", "store", "rules"),
    "consortium": ("nats", "network", "watchdog", "securities", "network_state", "setup", "encryption"),
    "pipeline": (
        "history",
        "publishing",
        "trade_notes",
        "funds",
        "terms",
        "executions",
        "writers",
        "tables",
        "clients",
        "ssis",
        "outbound",
        "settlement",
        "statements",
        "guests",
        "inbound",
        "contracts",
        "match_workers",
        "replica",
        "trade_view",
        "preview",
    ),
    "reporting": ("audit", "inspection", "trade_index", "breaks", "books", "stats"),
    "onboarding": ("fix_tools", "mapping_tools", "new_client", "shadow"),
    "operations": (
        "monitoring",
        "governance",
        "enrolment",
        "rehearsal",
        "translation",
        "securities",
        "proofs",
        "recovery",
        "backup",
        "firm_move",
        "upgrade",
    ),
    "workflow": ("trade_actions", "uploads", "users", "action_handlers", "audit_trail"),
    "web": ("api", "page"),
    "daemon": (),
    "trials": (),
    "cli": (),
}
ORDER = tuple(
    f"node.{package}.{part}".rstrip(".") for package, parts in PACKAGES.items() for part in parts or ("",)
)

# The modules that use a format or link directly; all others go through adapters/catalog.py.
SPEAKERS = (
    *(
        "node/web/api/*",
        "node/web/page/*",  # with the API's server
        "node/workflow/users/*",  # the same
        "node/pipeline/clients/canonical_client.py",
        "node/pipeline/clients/staff.py",
        "node/cli/keys_api.py",
        "node/operations/monitoring/metrics_endpoint.py",  # with the API's server
        "node/consortium/setup/settings.py",
    ),
    "node/onboarding/new_client/document_shape.py",  # uses the vocabulary of tables
    "node/onboarding/new_client/sample_source.py",  # the same
    "node/operations/translation/reader.py",  # reads the canonical layout, which has no mapping
    "node/trials/*",  # plays clients
    "node/onboarding/fix_tools/*",  # what people need of FIX
    "node/workflow/uploads/*",  # reads uploaded spreadsheets
    "node/pipeline/tables/*",  # the same, also from links
    "node/pipeline/clients/table_client.py",
    "node/onboarding/new_client/new_mapping.py",  # shares their vocabulary of headers and units
    "node/onboarding/new_client/table_survey.py",  # the same
    "node/onboarding/new_client/likely_answers.py",  # the same
    "node/onboarding/new_client/proved_columns.py",  # the same
    "node/onboarding/new_client/question_rows.py",  # the firm returns its answers as CSV or a workbook
    "node/onboarding/new_client/question_file.py",  # the same
    "node/onboarding/new_client/contract_questions.py",  # the same
    "node/onboarding/new_client/answer_mappings.py",  # decodes a table's sample as its reader does
    "node/core/base/list_files.py",  # reads lists that operators keep
    "node/operations/securities/list_reader.py",  # and those of exchanges and vendors
    "node/operations/securities/columns.py",  # gives the column recogniser the fields of a list
    "node/operations/governance/master_lists.py",  # the same
    "node/pipeline/ssis/ssi_columns.py",  # the same
    "node/pipeline/ssis/ssi_lists.py",  # the same
    *(  # these read the lists that a new firm hands over
        f"node/operations/enrolment/{name}.py"
        for name in ("handover", "first_data", "first_funds", "broker_accounts", "list_questions")
    ),
    "node/operations/enrolment/list_kinds.py",  # the same
    "node/operations/enrolment/counterparty_codes.py",  # the same
    "node/onboarding/new_client/stored_charsets.py",  # tells a client's stored workbooks from its text files
    "node/operations/enrolment/tolerance_*.py",  # reads its table of tolerances
    "node/onboarding/new_client/change_marks.py",  # uses the vocabulary of tables
    "node/operations/recovery/custodian_list.py",  # reads a custodian's list
    "node/cli/quarantine.py",  # prints the problems of that list
    "node/reporting/stats/tables.py",  # guards its cells for spreadsheets
    "node/onboarding/shadow/*",  # serves the link that answers nobody, and writes sheets for people
)

# A library stays where its reason is: quickfix takes minutes to build, the others are edges.
OWNERS = {
    **dict.fromkeys(("aiomqtt", "paho"), ("adapters/links/mqtt/*",)),
    "proton": (  # an extra
        "adapters/links/amqp/connection.py",
        "adapters/links/amqp/messages.py",
        "adapters/links/amqp/queue_type.py",
    ),
    "quickfix": ("adapters/links/fix/engine.py", "node/trials/bench/*"),  # parses with it for comparison
    "lxml": (
        "adapters/xml_file.py",
        "adapters/alliance/*",
        "adapters/formats/iso20022/*",
        "adapters/formats/xml/*",
        "node/trials/demo/colleagues.py",  # fills in the page's forms
    ),
    "signxml": ("adapters/formats/iso20022/signature.py", "adapters/alliance/xml_signature.py"),
    "xlrd": ("adapters/formats/delimited/workbook_xls.py",),
    "openpyxl": (
        "adapters/formats/delimited/workbook_xls.py",
        "adapters/formats/delimited/workbook_numbers.py",
        "node/workflow/uploads/template.py",
        "node/web/page/shell/workbook.py",  # writes the exports
        "node/trials/bench/width_inputs.py",  # writes an upload
    ),
    "pkcs11": ("node/core/keys/pkcs11.py",),
    "typer": ("node/cli/*",),
    "jinja2": (
        "node/web/page/*",
        "node/operations/rehearsal/report_files.py",
        "node/trials/demo/tour/site.py",
    ),
    "OpenSSL": ("adapters/links/fix/*",),
    "cryptography": (  # the front of the FIX engine ends TLS
        "node/*",
        "adapters/links/fix/*",
        "adapters/certificate_files.py",
        "adapters/formats/iso20022/signature.py",
    ),
    "nats": ("node/*", "adapters/links/mqtt/consumer_limit.py"),
    **dict.fromkeys(("sqlite3", "rich"), ("node/*",)),
}

# The one module that opens a store's files: its docstring says what is lost otherwise.
CONNECTIONS = "node/core/store/connections.py"

# Code outside canonical/ imports the matching versions' names from the facade.
MATCHING = "canonical.contracts.matching"
FACADE = "canonical.contracts.facade"

SYSTEM_CLOCK = re.compile(r"\b(time\.(time|monotonic)(_ns)?|datetime\.now|date\.today)\b")
REAL_TIME = {  # who reads the system's clock instead of adapters/clock.py, and why
    "adapters/clock.py": "defines the clock",
    "adapters/links/sftp_server/inbox.py": "numbers files in the order of their arrival",
    "node/core/base/command_protocol.py": "compares its start with the change times of source files",
    "node/core/store/migrations.py": "reports progress from a thread",
    "node/reporting/trade_index/background_update.py": "its thread waits in real time",
    "node/trials/*": "measures and drives real processes",
}

# The names of the matching that say nothing about its storage: they are about messages and their figures.
NOT_STORAGE = {
    *("account_key", "account_of", "relationship", "OWN_BLOCK", "Entry", "Spoken", "Stating", "stated_in"),
    *("Values", "block_values", "terms_values", "figures_of", "without_internals", "CONSENT_KINDS"),
}
STORAGE = (FACADE, "canonical.contracts.state", "node.pipeline.history.sides")

FILE_LINES = 500
FUNCTION_LINES = 50
LONGER = {  # "package/module.py" or "package/module.py:function": why it may be longer
    "client/yakujo_client.py": "programs copy one file, which a script writes",
}

EMPTY_NAMES = {"utils", "util", "helpers", "helper", "manager", "common", "misc"}  # they say nothing
WORDS = {  # each pattern is written so that it does not find itself
    r"(?<![\w.])/[w]ork/|(?<![\w./])/[r]oot/|/[f]arm\b": "a path of one machine",
    r"[p]ypi\.org|[p]ythonhosted|[r]egistry\.npmjs|[d]eb\.debian": "a registry's host",
    r"(?i)\b[t]his session\b|\b[i]ssue #|\b[i]ssue \d": "how it came to be belongs into no file",
    r"\b[T]ODO\b|\b[F]IXME\b": "unfinished work belongs into an issue",
}
LOCK_FILES = {"uv.lock", "poetry.lock", "Pipfile.lock", "pdm.lock", "pylock.toml"}
EXCEPTION = re.compile(
    r"#\s*(?:noqa|type: ignore|pyright: ignore)(?::\s*[A-Z0-9, ]+\b|\[[\w, -]*\])?(?P<reason>.*)"
)


@dataclass(frozen=True)
class Source:
    """One Python file, parsed."""

    path: str  # from the root of the checkout, with slashes
    text: str

    @property
    def package(self) -> str:
        """The folder right under the root."""
        return self.path.split("/")[0]

    @property
    def stem(self) -> str:
        """The module's name."""
        return Path(self.path).stem

    @cached_property
    def tree(self) -> ast.Module:
        """The syntax tree."""
        return ast.parse(self.text)

    @cached_property
    def nodes(self) -> tuple[ast.AST, ...]:
        """All nodes of the tree: most rules look at each."""
        return tuple(ast.walk(self.tree))

    @cached_property
    def imports(self) -> tuple[str, ...]:
        """The dotted names that the file imports, relative ones made absolute."""
        return tuple(self._imports())

    def _imports(self) -> Iterator[str]:
        for found in self.nodes:
            if isinstance(found, ast.Import):
                yield from (alias.name for alias in found.names)
            elif isinstance(found, ast.ImportFrom):
                folder = self.path.split("/")[: -found.level] if found.level else []
                base = ".".join([*folder, *filter(None, [found.module])])
                yield base
                yield from (f"{base}.{alias.name}".lstrip(".") for alias in found.names)


def direction(source: Source) -> Iterator[str]:
    """node -> adapters -> canonical, never upward."""
    upward = {*LAYERS[LAYERS.index(source.package) + 1 :], "tests"}
    for name in source.imports:
        top = name.split(".")[0]
        if top in upward:
            yield f"{source.package} imports {name}"


def import_order(source: Source) -> Iterator[str]:
    """Each module of node/ belongs to a package or part in ORDER, and imports only earlier ones."""
    if source.package != "node":
        return
    own = position_in_order(source.path.removesuffix(".py").replace("/", "."))
    if own is None:
        entry_points = {"node/__init__.py", "node/__main__.py", *(f"node/{p}/__init__.py" for p in PACKAGES)}
        if source.path not in entry_points:
            yield "belongs to no package or part in PACKAGES"
        elif source.path != "node/__main__.py" and source.imports:
            yield "the __init__.py of a package with parts imports nothing"
        return
    for name in source.imports:
        if (position_in_order(name) or 0) > own:
            yield f"{ORDER[own]} imports {name}"


def position_in_order(module: str) -> int | None:
    """Return the index in ORDER of the package or part that contains a module."""
    return next((index for index, name in enumerate(ORDER) if f"{module}.".startswith(f"{name}.")), None)


def sideways(source: Source) -> Iterator[str]:
    """A format or link knows no other."""
    own = part_of(source.path.split("/"))
    for name in source.imports:
        other = part_of(name.split("."))
        if own and other and own != other and own[0] == other[0]:
            yield f"{own[1]} imports {name}"


def part_of(place: Sequence[str]) -> tuple[str, str] | None:
    """The folder of a format or link that a file or module belongs to: ("formats", "fix")."""
    is_part = len(place) > 2 and place[0] == "adapters" and place[1] in {"formats", "links"}
    return (place[1], place[2]) if is_part else None


def by_name(source: Source) -> Iterator[str]:
    """No code outside the folder of a format or link tests for it by name."""
    own = part_of(source.path.split("/"))
    for found in source.nodes if source.package != "canonical" else ():  # "json" is pydantic's there
        for asked in _asked(found):
            if isinstance(asked, ast.Constant) and own not in PARTS.get(asked.value, {own}):
                yield f"line {asked.lineno}: asks for {asked.value!r} by name"
    if source.package == "node" and not any(fnmatch.fnmatch(source.path, speaker) for speaker in SPEAKERS):
        yield from (f"imports {name}" for name in source.imports if part_of(name.split(".")))


def _asked(found: ast.AST) -> Iterator[ast.AST]:
    """Yield the operands of a comparison, a case or a look-up."""
    if isinstance(found, ast.Compare):
        yield from (inner for side in (found.left, *found.comparators) for inner in ast.walk(side))
    elif isinstance(found, ast.match_case):
        yield from ast.walk(found.pattern)
    elif isinstance(found, ast.Subscript):
        yield found.slice


PARTS: dict[object, set[tuple[str, str] | None]] = {}  # the folders of a name
for _kind, _settings in (*FORMATS.items(), *((kind, row.settings) for kind, row in LINKS.items())):
    PARTS.setdefault(_kind, set()).add(part_of(_settings.__module__.split(".")))


def owned_library(source: Source) -> Iterator[str]:
    for name in source.imports:
        owners = OWNERS.get(name.split(".")[0], ("*",))
        if not any(fnmatch.fnmatch(source.path, owner) for owner in owners):
            yield f"imports {name}, which belongs to {' and '.join(owners)}"


def connected_elsewhere(source: Source) -> Iterator[str]:
    """SQLite opens a file for CONNECTIONS alone, which knows then when the file may be closed."""
    if "sqlite3" not in source.text or source.path == CONNECTIONS:
        return
    for found in source.nodes:
        if isinstance(found, ast.Call) and ast.unparse(found.func) == "sqlite3.connect":
            if not found.args or ast.unparse(found.args[0]) != "':memory:'":
                yield f"line {found.lineno}: connects to a file; {CONNECTIONS} does that"
    if "sqlite3.connect" in source.imports:
        yield "imports connect from sqlite3: write sqlite3.connect, so that it is found"


def past_the_facade(source: Source) -> Iterator[str]:
    """Only canonical/ imports a matching version, and canonical/ does not import the facade."""
    inside = source.package == "canonical"
    for name in source.imports:
        if inside and name == FACADE:
            yield f"imports {FACADE}, which would become part of a matching version's identity"
        if not inside and f"{name}.".startswith(f"{MATCHING}."):
            yield f"imports {name}: import it from {FACADE}"


def past_the_trade_view(source: Source) -> Iterator[str]:
    """Web and reporting read no storage record of the matching. The audit compares whole tables."""
    if re.match(r"node/(web|reporting)/(?!audit/)", source.path):
        named = {one.module for one in source.nodes if isinstance(one, ast.ImportFrom)}
        for name in source.imports:
            module, _, last = name.rpartition(".")
            if (module in STORAGE and last not in NOT_STORAGE) or (name in STORAGE and name not in named):
                yield f"imports {name}: read trades through node.pipeline.trade_view"
        if re.search(r"\b(FROM|JOIN)\s+(\w+\.)?state\b", source.text):
            yield "queries the table state: read trades through node.pipeline.trade_view"


def indeterminate(source: Source) -> Iterator[str]:
    """Code that all nodes must compute alike is deterministic: see node.pipeline.contracts.determinism."""
    if source.package == "canonical":
        is_contract = source.path.startswith("canonical/contracts/")
        for line, what in lint_module(source.tree, is_contract=is_contract):
            yield f"line {line}: {what}"


def system_clock(source: Source) -> Iterator[str]:
    """Time comes from the injected clock, except where a thread sleeps or a file's age is measured."""
    if "time.sleep(" in source.text or any(fnmatch.fnmatch(source.path, one) for one in REAL_TIME):
        return
    for number, line in enumerate(source.text.splitlines(), 1):
        if SYSTEM_CLOCK.search(line) and "st_mtime" not in line:
            yield f"line {number}: reads the system's clock; use adapters.clock"


def too_long(source: Source) -> Iterator[str]:
    """Files and functions have a limit on their lines of code. Explanation is free."""
    code = list_code_lines(source)
    if len(code) > FILE_LINES and source.path not in LONGER:
        yield f"{len(code)} lines of code, at most {FILE_LINES}"
    for found in source.nodes:
        if isinstance(found, ast.FunctionDef | ast.AsyncFunctionDef):
            length = len(code.intersection(range(found.lineno, (found.end_lineno or 0) + 1)))
            if length > FUNCTION_LINES and f"{source.path}:{found.name}" not in LONGER:
                yield f"{found.name} has {length} lines of code, at most {FUNCTION_LINES}"


def list_code_lines(source: Source) -> set[int]:
    """Return the numbers of the lines that are neither blank, nor a comment, nor part of a docstring."""
    lines = enumerate(source.text.split("\n"), 1)
    code = {number for number, line in lines if line.strip() and not line.lstrip().startswith("#")}
    for found in source.nodes:
        if isinstance(found, ast.Expr) and isinstance(found.value, ast.Constant):
            if isinstance(found.value.value, str):
                code -= set(range(found.lineno, (found.end_lineno or 0) + 1))
    return code


def empty_name(source: Source) -> Iterator[str]:
    if EMPTY_NAMES & set(source.stem.split("_")):
        yield "a name that says nothing"


def unexplained(source: Source) -> Iterator[str]:
    """Public functions and classes say what they do; an exception to a linter's rule says why."""
    for found in source.tree.body if source.package in LAYERS else ():
        if isinstance(found, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            if ast.get_docstring(found) is None and not found.name.startswith("_"):
                yield f"{found.name} has no docstring"
    for number, line in enumerate(source.text.splitlines(), 1):
        marker = EXCEPTION.search(line)
        if marker and not re.search(r"[a-z]{2}", marker["reason"]):
            yield f"line {number}: an exception without its reason"


def imported_test_module(source: Source) -> Iterator[str]:
    """Code that tests share is in helper modules: no file imports a test module."""
    for name in source.imports:
        if re.fullmatch(r"(tests\.(\w+\.)*)?test_\w+", name):
            yield f"imports {name}: move the shared code into a helper module"


Rule = Callable[[Source], Iterator[str]]
PACKAGE_RULES: list[Rule] = [
    direction,
    import_order,
    sideways,
    by_name,
    owned_library,
    connected_elsewhere,
    past_the_facade,
    past_the_trade_view,
    indeterminate,
    system_clock,
]
RULES: list[Rule] = [too_long, empty_name, unexplained, imported_test_module]


def words(text: str) -> list[str]:
    return [f"{found[0]!r}: {why}" for pattern, why in WORDS.items() for found in re.finditer(pattern, text)]
