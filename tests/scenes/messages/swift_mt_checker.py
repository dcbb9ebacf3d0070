"""Judges SWIFT MT messages by the standard. It is model-written from the published facts.

It shares nothing with the format: a message is right when its fields, one after the other, fit a regular
expression for its type, each value fits one for its tag, and the network's rules hold.
"""

import re
from collections.abc import Iterator
from datetime import datetime

X = r"[A-Za-z0-9/\-?:().,'+ ]"
BIC = r"[A-Z]{4}[A-Z]{2}[A-Z0-9]{2}(?:[A-Z0-9]{3})?"
D = r"(?=[0-9,]{2,15}(?:$|\n))[0-9]+,[0-9]*"
CCY = r"(?:JPY|USD|EUR|GBP|HKD|KWD)"
SCHEME = r"/[A-Z0-9]{0,8}/"


def lines(most: int) -> str:
    """Text of several lines."""
    return rf"{X}{{1,35}}(?:\r\n{X}{{1,35}}){{0,{most - 1}}}"


VALUES = {
    "11A": rf"//{CCY}",
    "12A": rf"{SCHEME}{X}{{1,30}}",
    "12C": r"//[A-Z0-9]{6}",
    "13A": r"//[A-Z0-9]{3}",
    "13B": rf"{SCHEME}{X}{{1,30}}",
    "17B": r"//[YN]",
    "19A": rf"//N?{CCY}{D}",
    "20C": rf"//(?!/)(?!.*//)(?!.*/$){X}{{1,16}}",
    "20U": rf"//(?!/)(?!.*//)(?!.*/$){X}{{1,52}}",
    "22F": rf"{SCHEME}[A-Z0-9]{{4}}",
    "22H": r"//[A-Z0-9]{4}",
    "23G": r"(?:NEWM|CANC|PREA|INST|CAST)(?:/(?:CODU|COPY|DUPL))?",
    "24B": rf"{SCHEME}[A-Z0-9]{{4}}",
    "25D": rf"{SCHEME}[A-Z0-9]{{4}}",
    "28E": r"[0-9]{1,5}/(?:ONLY|MORE|LAST)",
    "35B": rf"(?=.)(?:ISIN [A-Z]{{2}}[A-Z0-9]{{9}}[0-9])?(?:(?:^|\r\n)(?!\r\n){lines(4)})?",
    "36B": rf"//(?:UNIT|FAMT|AMOR)/{D}",
    "70C": rf"//{lines(4)}",
    "70D": rf"//{lines(6)}",
    "70E": rf"//{lines(10)}",
    "90A": rf"//(?:PRCT|DISC|PREM|YIEL)/N?{D}",
    "90B": rf"//(?:ACTU|DISC|PREM)/{CCY}{D}",
    "92A": rf"//N?{D}",
    "92B": rf"//{CCY}/{CCY}/{D}",
    "92C": rf"{SCHEME}{X}{{1,24}}",
    "94B": rf"{SCHEME}[A-Z0-9]{{4}}(?:/{X}{{1,30}})?",
    "95L": r"//[A-Z0-9]{18}[0-9]{2}",
    "95P": rf"//{BIC}",
    "95Q": rf"//(?!/)(?!.*//)(?!.*/(?:\r|$)){lines(4)}",
    "95R": rf"/[A-Z0-9]{{1,8}}/(?!/)(?!.*//)(?!.*/$){X}{{1,34}}",
    "95S": rf"{SCHEME}[A-Z0-9]{{4}}/[A-Z]{{2}}/{X}{{1,30}}",
    "97A": rf"//{X}{{1,35}}",
    "97B": rf"{SCHEME}[A-Z0-9]{{4}}/{X}{{1,35}}",
    "98A": r"//(?P<date>[0-9]{8})",
    "98B": rf"{SCHEME}[A-Z0-9]{{4}}",
    "98C": r"//(?P<date>[0-9]{8})(?P<time>[0-9]{6})",
    "98E": r"//(?P<date>[0-9]{8})(?P<time>[0-9]{6})(?:,[0-9]{1,3})?(?:/N?[0-9]{2}(?:[0-9]{2})?)?",
    "99A": r"//N?[0-9]{3}",
    "99B": r"//[0-9]{3}",
}

ANY = "[A-Z0-9]{4}"
LINK = rf"LINK< (?:22F:LINK )?(?:13[AB]:LINK )?(?:20C:{ANY}|20U:TRRF) > "
PARTY = rf"(?:95[PQR]:{ANY} )(?:95[LS]:ALTE )*(?:97[ABDE]:(?:SAFE|CASH) )*(?:98[AC]:PROC )?(?:20C:PROC )?"
CONFPRTY = rf"CONFPRTY< {PARTY}(?:70C:PACO )?(?:70E:DECL )?(?:22F:(?:TRCA|INCA) )*> "
FIA = r"(?:FIA< (?:[0-9]{2}[A-Z]:?[A-Z0-9]* )*> )?"
SETTLEMENT = (
    rf"(?:SETDET< (?:22F:{ANY} )*(?:11A:{ANY} )?"
    rf"(?:SETPRTY< (?:95[PQRC]:{ANY} )(?:95[LS]:ALTE )*(?:97[AB]:SAFE )?(?:98[AC]:PROC )?(?:20C:PROC )?"
    rf"(?:70[CD]:{ANY} )*> )*"
    rf"(?:CSHPRTY< {PARTY}(?:70C:PACO )?> )*"
    rf"(?:AMT< (?:17B:{ANY} )*(?:19A:{ANY} )+(?:98[AC]:VALU )?(?:92B:EXCH )?> )*> )?"
    rf"(?:OTHRPRTY< {PARTY}(?:70C:PACO )?> )*"
    rf"(?:REPO< (?:98[ABC]:{ANY} )*(?:22F:{ANY} )*(?:20C:{ANY} )*(?:92[AC]:{ANY} )*"
    rf"(?:99B:{ANY} )*(?:19A:{ANY} )*(?:70C:SECO )?> )?"
)
FILL = rf"PAFILL< 36[BD]:PAFI 90[AB]:{ANY} (?:22F:{ANY} )*(?:98[ABCE]:{ANY} )?(?:94[BL]:{ANY} )*> "
RECAP = rf"RCAP< (?:{FILL})*(?:36[BD]:{ANY} )+> "
DETAILS = (
    rf"(?:98[ABCE]:(?:TRAD|SETT|NAVD) )+(?:90[AB]:{ANY} )*(?:92A:{ANY} )*(?:99A:{ANY} )*(?:94[BCFL]:{ANY} )*"
    rf"(?:19A:(?:SETT|SEBL) )*(?:22[FH]:{ANY} )+(?:11A:{ANY} )?(?:{CONFPRTY})+(?:36[BD]:{ANY} )+35B: {FIA}"
    rf"(?:13B:CERT )*(?:70E:{ANY} )*"
)
START = r"20C:SEME 23G: (?:98[ACE]:PREP )?"
STAT = rf"STAT< 25D:{ANY} (?:REAS< 24B:{ANY} (?:70D:REAS )?> )*> "
TRADED = (
    rf"(?:94[BL]:{ANY} )*(?:98[AC]:(?:SETT|TRAD) )+(?:90[AB]:DEAL )?(?:99A:DAAC )?35B: {FIA}(?:22F:{ANY} )*"
)
HELD = r"FIAC< (?:36B:SETT )+97A:SAFE (?:97[AE]:CASH )?> "
INSTRUCTION = rf"GENL< {START}(?:{LINK})*> TRADDET< {TRADED}> {HELD}{SETTLEMENT}"
MESSAGES = {
    "509": rf"GENL< {START}(?:{LINK})*(?:{STAT})+> (?:TRADE< .*> )?",
    "513": rf"GENL< {START}22F:TRTR (?:{LINK})*> (?:{RECAP})?ORDRDET< {DETAILS}> {SETTLEMENT}",
    "514": rf"GENL< {START}22F:TRTR (?:99B:ALLO 99B:TOAL )?(?:{LINK})*> CONFDET< {DETAILS}> {SETTLEMENT}",
    "515": rf"GENL< (?:28E: )?{START}22F:TRTR (?:{LINK})+> (?:{FILL})*CONFDET< {DETAILS}> {SETTLEMENT}",
    "517": rf"GENL< {START}95[PQR]:AFFM (?:95[PQRL]:{ANY} )*(?:25D:AFFM )?(?:{LINK})+> ",
    "518": rf"GENL< {START}22F:TRTR (?:{LINK})*> CONFDET< {DETAILS}> {SETTLEMENT}",
    "541": INSTRUCTION,
    "543": INSTRUCTION,
}
AGENTS = {"541": "DEAG", "543": "REAG"}  # of the other side, in a settlement instruction
NEEDED = {  # by what each type confirms or allocates
    "513": ("98.:TRAD", "90.:DEAL", "22H:BUSE", "22H:PAYM"),
    "514": ("98.:TRAD", "22H:BUSE", "22H:PAYM", "95.:INVE"),
    "515": ("98.:TRAD", "98.:SETT", "90.:DEAL", "22H:BUSE", "22H:PAYM", "36.:CONF"),
    "518": ("98.:TRAD", "98.:SETT", "90.:DEAL", "22H:BUSE", "22H:PAYM", "36.:CONF"),
    "541": ("98.:TRAD", "98.:SETT", "22F:SETR", "95.:SELL"),
    "543": ("98.:TRAD", "98.:SETT", "22F:SETR", "95.:BUYR"),
}
ENVELOPE = re.compile(
    r"\{1:F01[A-Z]{6}[A-Z0-9]{2}[A-Z][A-Z0-9]{3}[0-9]{10}\}"
    r"\{2:I(?P<type>[0-9]{3})[A-Z]{6}[A-Z0-9]{2}[A-Z][A-Z0-9]{3}[NSU]\}"
    rf"(?:\{{3:\{{108:{X}{{1,16}}\}}\}})?\{{4:\r\n(?P<text>.*)\r\n-\}}",
    re.DOTALL,
)
FIELD = re.compile(
    r"(?:^|\r\n):([0-9]{2}[A-Z]):(?::([A-Z0-9]{4}))?(.*?)(?=\r\n:[0-9]{2}[A-Z]:|\Z)", re.DOTALL
)
Fields = list[tuple[str, str, str]]


def faults(raw: bytes) -> list[str]:
    """List the violations of the standard in one message."""
    found = ENVELOPE.fullmatch(raw.decode("ascii"))
    if found is None:
        return ["the blocks are not as the standard has them"]
    if len(raw) > 10_000:
        return ["longer than 10000 characters"]
    kind, text = found["type"], found["text"]
    fields: Fields = [(tag, qualifier or "", value) for tag, qualifier, value in FIELD.findall(text)]
    told = [f"a line starts with {line[0]}" for line in inner_lines(fields) if line[:1] in (":", "-", "")]
    told += [f"{tag}:{qualifier}: {value!r}" for tag, qualifier, value in fields if not fits(tag, value)]
    order = "".join(token(*field) for field in fields)
    if re.fullmatch(MESSAGES[kind], order) is None:
        told.append(f"not the fields of MT{kind}: {order}")
    told += [f"no {each}" for each in NEEDED.get(kind, ()) if not re.search(each, order)]
    return told + list(broken_rules(kind, fields, order))


def inner_lines(fields: Fields) -> Iterator[str]:
    """The lines of texts behind their first."""
    for _, _, value in fields:
        yield from value.split("\r\n")[1:]


def token(tag: str, qualifier: str, value: str) -> str:
    return {"16R": f"{value}< ", "16S": "> "}.get(tag, f"{tag}:{qualifier} ")


def fits(tag: str, value: str) -> bool:
    if tag in ("16R", "16S"):
        return True
    found = re.fullmatch(VALUES[tag], value)
    if found is None:
        return False
    parts = found.groupdict()
    if "date" in parts:
        datetime.strptime(parts["date"] + (parts.get("time") or "000000") + "Z", "%Y%m%d%H%M%S%z")
    return tag != "19A" or "JPY" not in value or value.endswith(",")


def broken_rules(kind: str, fields: Fields, order: str) -> Iterator[str]:
    """The rules about several fields, by their codes."""
    is_cancelled = any(tag == "23G" and value.startswith("CANC") for tag, _, value in fields)
    details, _, settlement = order.partition("SETDET< ")
    parties = re.findall(r"SETPRTY< 95[A-Z]:([A-Z0-9]{4})", order)
    amounts = re.findall(r"AMT< (.*?)> ", order)
    broken = {
        "E08": is_cancelled and order.count("20C:PREV") != 1,
        "E59": kind == "517" and not is_cancelled and ("13A", "LINK", "//515") not in fields,
        "E62": any(("92B:EXCH" in amount) != ("19A:RESU" in amount) for amount in amounts),
        "E73": "19A:SETT" in details and "19A:SETT" in settlement,
        "E84": len(set(parties)) < len(parties),
        "E86": any(
            [party in parties for party in chain] != sorted(party in parties for party in chain)
            for chain in (("DEI2", "DEI1", "DECU", "SELL"), ("REI2", "REI1", "RECU", "BUYR"))
        ),
        "E37": kind == "509" and any(reasons_of_another_status(fields)),
    }
    if kind in AGENTS:
        broken |= broken_by_instructions(kind, fields, order, parties)
    return (code for code, is_broken in broken.items() if is_broken)


def broken_by_instructions(kind: str, fields: Fields, order: str, parties: list[str]) -> dict[str, bool]:
    """The rules C1 to C15 of MT541 and MT543 that no other message has, by their codes or numbers."""
    amounts = re.findall(r"19A:([A-Z0-9]{4})", order)
    codes = {value[2:] for tag, _, value in fields if tag == "22F"}
    quantities = [value[2:6] for tag, qualifier, value in fields if (tag, qualifier) == ("36B", "SETT")]
    by_standing_details = "22F:DBNM" in order
    return {
        "E87": len(set(amounts)) < len(amounts),
        "E92": "SETT" not in amounts,
        "E90": "99B:TOSE" in order and "99B:SETT" not in order,
        "E91": not by_standing_details and not {AGENTS[kind], "PSET"} <= set(parties),
        "C9": re.search(r"95[A-Z]:PSET 97", order) is not None,
        "C10": ("FXNO" in codes or "FXYE" in codes) and ("23G", "", "CANC") not in fields,
        "C11": by_standing_details and not {"SELL", "BUYR"} & set(parties),
        "C12": "VEND" in codes and not re.search("95[PQR]:VEND", order),
        "C14": len(quantities) > 1 and sorted(quantities) != ["AMOR", "FAMT"],
        "C15": ":VALU" in order and "SPST" not in codes,
    }


def reasons_of_another_status(fields: Fields) -> Iterator[str]:
    status = ""
    for tag, qualifier, value in fields:
        status = value if tag == "25D" else status
        if tag == "24B" and status.startswith("//") and status != f"//{qualifier}":
            yield value
