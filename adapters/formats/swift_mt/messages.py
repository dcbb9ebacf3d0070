"""MT message layouts: the position, order and repetition of sequences and fields.

A field line gives the number, option letters and qualifiers; "?" means any other qualifier. A sequence line
gives its 16R code, with its content indented below or else defined in SEQUENCES. "!" means mandatory (after
the number: one of the qualifiers is), and "*" means repeatable.

To add a message type, add an entry to MESSAGES.
"""

import textwrap
from typing import Final

_PARTY_OF_TRADE = """
    95! PQR INVE BUYR SELL CLBR STBR INBR BRCR ETC1 ETC2 AFFM RQBR ?
    95 LS ALTE*
    97 ABD SAFE
    97 AED CASH
    98 AC PROC
    20 C PROC
    70 C PACO
    70 E DECL
    22 F TRCA* INCA
"""

SEQUENCES: Final = {
    "LINK": """
        22 F LINK
        13 AB LINK
        20! C PREV RELA MAST BASK INDX LIST PROG TRRF COMM COLR ?
        20 U TRRF
    """,
    "PAFILL": """
        36 BD PAFI!
        90 AB DEAL!
        22 F ?
        98 ABCE TRAD ?
        94 BL TRAD* ?
    """,
    "CONFPRTY": _PARTY_OF_TRADE,
    "TRADPRTY": _PARTY_OF_TRADE,
    "FIA": """
        94 B PLIS
        22 F MICO FORM PFRE PAYS CFRE ?
        12 AC CLAS
        12 B OPST OPTI
        11 A DENO
        98 A COUP EXPI FRNR MATU ISSU CALD CONV PUTT DDTE FCOU NWFC ?
        92 A PRFC CUFC NWFC INTR NXRT INDX YTMR ?
        13 AB COUP VERN
        13 B POOL LOTS
        17 B CONV FRNF COVE CALL PUTT WRTS ODDC ?
        90 AB INDC MRKT EXER ?
        36 BD MINO SIZE ORGV ?
        35* B
        70 E FIAN
    """,
    "SETPRTY": """
        95! PQRCD PSET DEAG DECU DEI1 DEI2 SELL REAG RECU REI1 REI2 BUYR ?
        95 LS ALTE*
        97 ABD SAFE
        98 AC PROC
        20 C PROC
        70 D REGI
        70 C PACO
    """,
    "CSHPRTY": """
        95! PQR ACCW BENM PAYE DEBT INTM ?
        95 LS ALTE*
        97 ADE CASH CHAR COMM TAXE
        98 AC PROC
        20 C PROC
        70 C PACO
    """,
    "AMT": """
        17 B ACRU STAM EXEC RSCH ?
        19! A SETT DEAL RESU OCMT ?
        98 AC VALU
        92 B EXCH
    """,
    "SETDET": """
        22 F SETR! STCO* STAM RTGS REGT BENE CASY DBNM REST LEOG SETS REPT ?
        11 A FXIB FXIS
        SETPRTY*
        CSHPRTY*
        AMT*
    """,
    "OTHRPRTY": """
        95! PQR EXCH MEOR MERE TRRE TRAG VEND INPA ?
        95 LS ALTE*
        97 ABD SAFE
        97 AED CASH
        70 C PACO
        20 C PROC
    """,
    "REPO": """
        98 ABC TERM RERA ?
        22 F RERT MICO REVA LEGA
        20 C SECO REPO
        92 AC VASU REPO RSPR PRIC SLMG SHAI
        99 B CADE TOCO
        19 A FORF TRTE REPP ACRU DEAL TAPC ?
        70 C SECO
    """,
}

_INSTRUCTION = """
    GENL!
        20 C SEME!
        23! G
        98 ACE PREP
        99 B SETT TOSE
        LINK*
    TRADDET!
        94 BHL TRAD CLEA ?
        98 ABCE SETT! TRAD ADEL ?
        90 AB DEAL
        99 A DAAC
        35! B
        FIA
        22 F PRIC PRIR PROC RPOR* TTCO* ?
        25 D MTCH AFFM
        70 E SPRO
    FIAC!
        36! BD SETT*
        70 D DENC
        13 B CERT*
        95 PQR ACOW
        97 AB SAFE!
        97 AE CASH
        94 BCFL SAFE
        BREAK*
    REPO
    SETDET!
    OTHRPRTY*
"""

_CONFIRMATION = """
    GENL!
        20 C SEME!
        23! G
        98 ACE PREP
        22 F PARS
        22 H PREC
        99 B SETT TOSE
        LINK!*
    TRADDET!
        94 BHL TRAD CLEA ?
        98 ABCE ESET! SETT TRAD ?
        90 AB DEAL
        99 A DAAC
        35! B
        FIA
        22 F PRIC PRIR PROC RPOR* TTCO* ?
        25 D MTCH AFFM
        70 E SPRO
    FIAC!
        36! BD ESTT* PSTT* RSTT*
        70 D DENC
        13 B CERT*
        95 PQR ACOW
        97 AB SAFE!
        97 AE CASH
        94 BCFL SAFE
        BREAK*
    REPO
    SETDET!
    OTHRPRTY*
"""

MESSAGES: Final = {
    "509": """
        GENL!
            20 C SEME!
            23! G
            98 ACE PREP
            LINK*
            STAT!*
                25! D CPRC IPRC MTCH AFFM RPRC
                REAS*
                    24! B REJT NMAT NAFI REPR
                    70 D REAS
        TRADE
            98 ABC SETT TRAD ?
            11 A FXIS ?
            22 H BUSE! PAYM!
            22 F ?
            95 PRL ?
            97 ABD SAFE
            TRADPRTY*
            19 A ?
            90 AB DEAL* ?
            36 BD ?
            35! B
        ADDINFO
            95 PQR MEOR MERE
    """,
    "513": """
        GENL!
            20 C SEME!
            23! G
            98 ACE PREP
            22 F TRTR!
            LINK*
        RCAP
            PAFILL*
            36 BD ORDR! PREX! REMI! MAIN
        ORDRDET!
            98 ABCE TRAD! SETT ?
            90 AB DEAL!* ?
            REFPRICE*
                90 AB ?
                22 F ?
                98 AC ?
                69 ABCDEFJ ?
                94 BS ?
            92 A CORA COWA ?
            99 A DAAC GIUP
            94 BCFLT TRAD* SAFE*
            19 A SETT ?
            22 H BUSE! PAYM!
            22 F PRIC PROC RPOR* PRIR SETG TTCO* COST CATB TRCN* ?
            11 A FXIB FXIS
            CONFPRTY!*
            36! BD CONF ADVI ?
            35! B
            FIA
            13 B CERT*
            70 E TPRO
        SETDET
        OTHRPRTY*
        REPO
    """,
    "514": """
        GENL!
            20 C SEME!
            23! G
            98 ACE PREP
            22 F TRTR!
            99 B ALLO TOAL
            LINK*
        CONFDET!
            98 ABCE TRAD! SETT
            90 AB DEAL ?
            92 A CORA COWA ?
            99 A DAAC GIUP
            94 BCFLT TRAD* SAFE*
            19 A SETT SEBL
            22 H BUSE! PAYM!
            22 F PRIC PROC RPOR* PRIR SETG TTCO* COST CATB TRCN* ?
            11 A FXIB FXIS
            CONFPRTY!*
            36! BD ALLO CONF ?
            35! B
            FIA
            13 B CERT*
            70 E TPRO
        SETDET
        OTHRPRTY*
        REPO
    """,
    "515": """
        GENL!
            28 E
            20 C SEME!
            23! G
            98 ACE PREP
            22 F TRTR!
            LINK!*
        PAFILL*
        CONFDET!
            98 ABCE TRAD! SETT! NAVD
            90 AB DEAL!* MAUP MADW ?
            92 A CORA COWA BAKL ENTF NAVR
            99 A DAAC GIUP
            94 BCFLT TRAD* SAFE*
            19 A SETT
            22 H BUSE! PAYM! ?
            22 F PRIC PROC RPOR* PRIR SETG TTCO* COST CATB TRCN* MPLE ?
            11 A FXIB FXIS
            CONFPRTY!*
            36 BD CONF! ORDR* ?
            35! B
            FIA
            13 B CERT*
            70 E TPRO RSTR
        SETDET
        OTHRPRTY*
        REPO
    """,
    "530": """
        GENL!
            20 C SEME!
            23! G
            98 ACE PREP
            95 PR ACOW
            97 ABD SAFE!
        REQD!*
            20! C PREV ?
            22! F SETT PRTL PRIR ?
    """,
    "541": _INSTRUCTION,
    "543": _INSTRUCTION,
    "544": _CONFIRMATION,
    "545": _CONFIRMATION,
    "546": _CONFIRMATION,
    "547": _CONFIRMATION,
    "548": """
        GENL!
            20 C SEME!
            23! G
            98 ACE PREP
            LINK!*
            STAT!*
                25! D CPRC IPRC MTCH INMH SETT CALL RERC TPRC ?
                REAS*
                    24! B ?
                    70 D REAS
        SETTRAN
            94 BCFLH SAFE TRAD ?
            35 B
            FIA
            36 BD SETT* ?
            19 A SETT ?
            97 ABE SAFE CASH ?
            22 F SETR STCO* TRCN ?
            22 H REDE! PAYM! ?
            98 ABCE SETT TRAD EXSE ADEL ?
            90 AB DEAL
            70 E SPRO
            SETPRTY*
        ADDINFO
            95 PQR MEOR MERE
    """,
    "517": """
        GENL!
            20 C SEME!
            23! G
            98 ACE PREP
            95 PQR AFFM! BUYR SELL DEAG REAG
            95 L ALTE
            25 D AFFM
            LINK!*
    """,
    "518": """
        GENL!
            20 C SEME!
            23! G
            98 ACE PREP
            22 F TRTR!
            LINK*
        CONFDET!
            98 ABCE TRAD! SETT! NAVD
            90 AB DEAL!
            92 A CORA COWA BAKL ENTF NAVR
            99 A DAAC GIUP
            94 BCFLT TRAD* SAFE*
            19 A SETT
            22 H BUSE! PAYM!
            22 F PRIC PROC RPOR* PRIR SETG TTCO* COST CATB TRCN* MPLE ?
            11 A FXIB FXIS
            CONFPRTY!*
            36 BD CONF!
            35! B
            FIA
            13 B CERT*
            70 E TPRO RSTR
        SETDET
        OTHRPRTY*
        REPO
    """,
}

_STATEMENT_HEAD = """
    GENL!
        28! E
        13 AJ STAT
        20 C SEME!
        23! G
        98 ACE PREP STAT
        69 AB STAT
        22 FH SFRE CODE STBA STST
        LINK*
        95 LPR ACOW
        97 ABD SAFE!
        17 B ACTI! CONS
"""
_STATUS = """
            25! D ?
            REAS*
                24! B ?
                70 D REAS
"""


def _describe_transaction(indent: int) -> str:
    """Return the table of a statement's transaction, for a sequence that is indented so far."""
    table = """
        LINK*
        TRANSDET
            94 BCFHLT TRAD* SAFE* CLEA*
            35 B
            36 BD PSTA*
            99 A DAAC
            19 A PSTA ?
            22 FH TRAN REDE! PAYM! SETR STCO* ?
            98 ABCE ESET SETT TRAD ?
            25 D MOVE
            70 E TRDE
            SETPRTY*
    """
    return textwrap.indent(textwrap.dedent(table), " " * (indent + 4))


STATEMENTS: Final = {
    "536": f"""{_STATEMENT_HEAD}
    SUBSAFE*
        95 LPR ACOW
        97 ABD SAFE
        94 BCFLT SAFE*
        17 B ACTI
        FIN*
            35! B
            22 H ?
            90 ABE ?
            94 B SRCE
            98 AC PRIC
            93 BF FIOP* INOP* FICL* INCL*
            TRAN* {_describe_transaction(12)}
    """,
    "537": f"""{_STATEMENT_HEAD}
    STAT* {_STATUS}
            TRAN* {_describe_transaction(12)}
    TRANS* {_describe_transaction(4)}
        STAT* {_STATUS}
    """,
    "578": """
        GENL!
            20 C SEME!
            23! G
            98 ACE PREP
            LINK*
        TRADDET!
            94 BHL TRAD* CLEA*
            98 ABC SETT! TRAD
            90 AB DEAL
            99 A DAAC
            35! B
            FIA
            22 H REDE! PAYM!
            22 F TTCO* ?
        FIAC!
            36 BD SETT!
            70 D DENC
            95 LPR ACOW ALTE
            97 ABD SAFE!
            97 AE CASH
            94 BCFL SAFE*
            BREAK*
        REPO
        SETDET!
        OTHRPRTY*
    """,
}
"""Custodians' messages that no mapping reads: see `statement_pages` and `allegements`. PENA is skipped."""
