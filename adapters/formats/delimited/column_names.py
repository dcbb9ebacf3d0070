"""Column names used in Japan and elsewhere for the fields of a trade, by canonical meaning.

The names are normalized: no spaces, punctuation or accents, and width and letter case are folded.
"""

import re
import unicodedata
from functools import lru_cache

from adapters.formats.delimited.hints import strip_hints

OTHER_DATES = """
    注文日 発注日 受注日 注文年月日 発注年月日 作成日 入力日 登録日 更新日 送信日 処理日 orderdate orddate
    ordereddate created creationdate createdate entrydate inputdate updated updatedate sentdate reportdate
    orderdatum auftragsdatum dateordre datedordre maturity maturitydate 償還日 利払日 processdate
    processingdate rundate filedate statementdate bookingdate postdate postingdate issuedate lastupdated
    lastmodified timestamp ordertime
"""
"""Names of dates that have no canonical field."""

PEOPLE = """
    trader traders pm portfoliomanager salesperson user operator approver author enteredby createdby
    handler haendler gerant 担当 トレーダー 入力者 承認者 作成者 発注者 確認者 マネージャー
"""
"""Words in the names of columns that name a person, and nothing of the trade."""

OTHER_FIGURES = """
    order ord ordered leaves remaining open unfilled outstanding limit lmt stop arrival target benchmark close
    closing rate fx satz taux limite ordre 注文 発注 残 未約定 指値 終値 参考 レート 為替
"""
"""Words in the names of figures that are not those of the execution: "Order Qty", "Limit Price"."""

LONDON_CODES = "tidm epic"
"""Names of tickers that also state the market."""

ROW_NUMBERS = "no nr 番号"
"""Names of a trade number that may only count the rows of one file. Any other name of one goes first."""

VAGUE_NAMES = """
    date datum datetime transactiondate code security instrument stock identifier productid assetid id
    executionid clientref brokername 証券会社名 issuecurrency
"""
"""Names that yield to a more precise one of the same meaning: "Date" beside "Trade Date"."""

WHOLE_ONLY = "trade order old original previous earlier sens nombre settle identifier datetime"
"""Names that mean something else beside another word: "Trade Time" is no trade number."""

NAMES: dict[str, str] = {
    "reference": """
        取引参照番号 参照番号 取引番号 約定番号 約定管理番号 管理番号 伝票番号 整理番号 id ref reference
        refno trade traderef tradereference tradeid tradeno tradenumber dealid dealno dealref transactionid
        transactionref ourref ourreference uniqueid externalid ticket ticketno confirmationno transactionno
        transno tranno txnid txnno trxid trxno tradekey dealkey blockid blockno blockref blockreference
        ブロック番号 no nr 番号 referenz referenznummer geschaftsnummer geschaeftsnummer abschlussnummer
        numerooperation clientref clienttradeid clienttraderef externalref externaltradeid tradereferenceno
        transactionreferenceno senderref executionid contractnoteno
        confirmno invnum 成交编号
    """,
    "action": """
        処理区分 訂正区分 新規訂正区分 新規取消区分 データ種別 赤黒区分 action actioncode function
        transactiontype messagetype operation newcancel updatetype cancelcorrectindicator cancelcorrect
        newamendcancel recordaction tradeaction actiontype functionofthemessage messagefunction aktion
    """,
    "earlier": """
        元伝票番号 元管理番号 原伝票番号 元参照番号 元取引参照番号 元取引番号 元番号 訂正元番号 取消元番号
        旧番号 old oldref previous previousref previousreference original originalref originalreference
        earlier earlierreference relatedreference replaces originaltradeid originaltraderef previoustradeid
    """,
    "links[kind=client_order]/value": """
        注文番号 発注番号 オーダー番号 委託注文番号 order orderid orderno ordernumber orderref clordid
        clientorderid ordernummer auftragsnummer auftragsnr numeroordre
    """,
    "broker": """
        証券会社コード 証券会社 証券会社bic 証券会社lei 会員番号 会員コード 取引参加者コード ブローカーコード
        ブローカー broker brokercode brokerid brokerbic brokerlei executingbroker dealer execbroker
        execbrokercode executionbroker 執行証券会社 makler courtier brokername executingbrokercode
        executingbrokerid executingbrokerbic executionbrokerid 証券会社名 brokerlongname brokershortname
    """,
    "investor": """
        運用会社コード 運用会社 運用会社bic 運用会社lei 投資顧問コード 投資顧問 委託会社コード 委託会社
        投信会社 顧客コード manager managercode assetmanager investmentmanager client clientcode customer
        investor
    """,
    "counterparty": """
        相手 相手方 相手先 取引相手 取引相手方 取引先 発注先 業者 業者名 カウンターパーティ 相手方コード
        相手先コード 取引先コード counterparty counterpartycode counterpartyid counterpartybic
        counterpartylei counterpartyname cpty cptycode cptyid cptybic cpartycode cparty cpbic contraparty
        contrabroker kontrahent gegenpartei contrepartie
    """,
    "terms/side": """
        売買区分 売買 売買別 取引区分 bs buysell buyorsell side direction buysellindicator kaufverkauf
        geschaftsart geschaeftsart richtung seite sens achatvente tradeside orderside sidecode buysellcode
        buysellflag bsindicator boughtsold purchasesale 売買種別 売買の別 买卖方向 買賣 segno 买卖标志
    """,
    "terms/instrument/isin": """
        isin isinコード isincode isinno codeisin
    """,
    "terms/instrument": """
        銘柄コード 銘柄 証券コード 銘柄番号 コード code securitycode security securityid stockcode stock
        localcode instrument wertpapier titre codevaleur instrumentid instrumentcode assetid productid
        identifier securityidvalue symbolcusip cusipsymbol 证券代码 股票代码 股份代號 securityisin wknisin
        isinwkn symbolname
    """,
    "terms/instrument/cusip": "cusip cusipcode cusipno",
    "terms/instrument/sedol": "sedol sedolcode sedolno",
    "terms/instrument/ticker": """
        symbol ticker tickersymbol tickercode stocksymbol securitysymbol tradingsymbol tidm epic ric riccode
        bloomberg bloombergcode bloombergticker bbgticker ティッカー ティッカーコード シンボル
        instrumentsymbol instrumentticker securityticker stockticker localticker exchangesymbol symbole
        simbolo tickerexchange bbg bloombergsymbol
    """,
    "terms/trade_date": """
        約定日 約定年月日 取引日 売買日 売買年月日 tradedate traded dealdate executiondate trddate td date
        affarsdag handelsdag tdate
        handelstag handelsdatum schlusstag abschlussdatum ausfuhrungstag datum datedenegociation
        datenegociation datedoperation dateoperation datedexecution transactiondate tradingdate dateoftrade
        tradedatetime datetime tradingdatetime 成交日期 交易日期 geschaftstag geschaeftstag
        ausfuhrungsdatum eventdate filldate bargaindate dealingdate datetransaction dataoperazione
        dataeseguito fechaoperacion transactiedatum handelsdato tradesdate 約定日時 取引日時 contractdate
    """,
    "terms/settlement_date": """
        受渡日 受渡年月日 受渡予定日 決済日 決済年月日 settlementdate settledate settles settdate valuedate
        likviddag setdt sdate
        deliverydate sd stldate contractualsettlementdate contractualsettledate valuta valutadatum valutatag
        erfullungstag abwicklungsdatum datedereglement datereglement datedevaleur datevaleur
        settlementdatetarget dateofsettlement intendedsettlementdate settle 交收日期 结算日期 datavaluta
        dataregolamento fechavalor fechaliquidacion oppgjorsdag 国内受渡日 settleddate
    """,
    "terms/venue": """
        市場 市場コード 取引所 取引所コード market exchange mic venue placeoftrade borse boerse handelsplatz
        marche bourse executionvenue tradingvenue exchangecode 執行市場 beurs mercato mercado
    """,
    "security_name": """
        銘柄名 銘柄名称 銘柄略称 securityname securitydescription stockname instrumentname issuename
        description name issuer company companyname wertpapiername bezeichnung instrumentdescription
        assetname productname issuername investmentname investmentdescription assetdescription
        wertpapierbezeichnung 证券名称 股票名称 productdescription stockdescription issuedescription
    """,
    "security_market": """
        listingexchange listingmarket primaryexchange primarymarket securityexchange 上場市場 上場取引所
        exchange exchangecode exchangename stockexchange market marketcode markets mkt venue executionvenue
        tradingvenue placeoftrade borse boerse handelsplatz marche bourse
        市場 市場名 市場コード 取引所 取引所コード 執行市場 beurs mercato mercado
    """,
    "security_country": """
        country countrycode ctry listingcountry countryoflisting issuecountry countryofissue tradecountry
        instrumentcountry securitycountry marketcountry land pays 国 国名 国コード 上場国 発行国
    """,
    "security_product": """
        securitytype producttype instrumenttype assettype assetclass assetcategory investmenttype product
        securitytypecode wertpapierart 商品 商品区分 商品種別 証券種別 銘柄種別 資産区分
    """,
    "fund/settlement_currency": "決済通貨 受渡通貨 settlementcurrency settlementccy settlecurrency settleccy",
    "currency": """
        通貨 通貨コード ccy currency cur currencycode wahrung waehrung whg devise monnaie
        tradecurrency tradingcurrency dealcurrency pricecurrency transactioncurrency currencyprimary
        currencypriceshare localcurrency issuecurrency 取引通貨 約定通貨 币种 貨幣
        instrumentcurrency securitycurrency executioncurrency handelswahrung tradecurrencycode valuta divisa
        deviseprix devisecours valutakoers kurswahrung moneda assetcurrency pricedenomination
    """,
    "block/quantity": """
        合計数量 総数量 合計株数 総株数 約定株数合計 約定数量合計 totalquantity totalqty blockquantity
        blockqty totalshares executedquantity executedqty execqty execquantity filledqty filledquantity
        filledshares cumqty gesamtmenge gesamtstuckzahl quantitetotale quantiteexecutee filled fillquantity
        quantityoftheblocktrade
    """,
    "block/price": """
        平均単価 平均約定単価 約定単価 約定値段 単価 averageprice avgprice avgpx price px dealprice unitprice
        tradeprice executionprice cleanprice execprice fillprice kurs preis durchschnittskurs ausfuhrungskurs
        prix cours prixmoyen coursmoyen prixunitaire localprice executedprice 価格 約定価格 transactionprice
        grossprice tprice shareprice pricepershare priceshare averageexecutionprice 成交价格 成交價 价格
        unitcost priceperunit filledprice averagefillprice tradedprice dealtprice dealingprice prezzo precio
        koers prijs pris assetprice securityprice stockprice 成交均价
    """,
    "remarks": """
        備考 摘要 メモ remarks remark comment comments memo note notes narrative bemerkung kommentar remarque
        commentaire
    """,
    "fund/account/code": """
        ファンドコード ファンド ファンド番号 口座コード 口座番号 口座 信託口座番号 fund fundcode fundid
        account accountno accountcode accountid accountnumber acct portfolio portfoliocode subaccount fonds
        depot depotnummer konto kontonummer compte portefeuille portfolioid clientaccount clientaccountid
        allocationaccount allocationaccountid fundaccount accountref acno
    """,
    "fund/quantity": """
        数量 株数 口数 約定数量 約定株数 ファンド数量 quantity qty shares units nominal fundquantity
        allocatedquantity faceamount facevalue nominalamount nominalvalue paramount 額面 額面金額 allocqty
        allocquantity allocatedqty allocationqty allocationquantity allocshares allocatedshares fundqty
        tradeqty tradequantity 配分数量 配分株数 stuck stueck stuckzahl stueckzahl menge anzahl nominale
        quantite qte nombre nombredetitres face par parvalue noofshares numberofshares sharequantity
        sharespar sharesface quantityshares transactionquantity numberofunits 成交数量 數量
        originalface tradedquantity dealquantity quantitytraded noofunits quantityallocated antal aantal
        cantidad quantita antall titulos tradeface stucknominale stucknominal stucknom sharesorparvalue
    """,
    "fund/gross": """
        約定代金 約定金額 売買代金 gross grossamount principal principalamount consideration tradeamount
        kurswert brutto bruttobetrag brut montantbrut grossconsideration grossproceeds grossvalue
        grosstradeamount grossmoney trademoney tradevalue 成交金额 controvalore totaltradevalue
    """,
    "fund/commission": """
        手数料 委託手数料 売買手数料 売買委託手数料 commission comm commissionamount brokerage provision
        courtage kommission commissions brokercommission ibcommission tradecommission 佣金
        totalcommission commissionsandfees commissionandfees commissionsfees commissionfee feescommission
        dealingcharge dealingfee brokeragefee brokerageamount brokerfee 手数料諸経費 commissioni commissione
        comision comisiones provisie kurtage kurtasje commissionsamount
    """,
    "fund/consumption_tax": """
        消費税 消費税額 手数料消費税 consumptiontax vat gst salestax mwst ust mehrwertsteuer tva
    """,
    "fund/other_tax": "tax taxes taxamount 税額 税金 税金等",  # of unknown kind, unless the firm declares it
    "fund/fees[kind=exchange]": """
        取引所手数料 exchangefee exchangefees ecnfee ecnfees
    """,
    "fund/fees[kind=stamp]": "印紙税 印花税 stamp stampduty stamptax stampfee sdrt stampdutyreservetax",
    "fund/fees[kind=levy]": "賦課金 levy ptmlevy sfclevy afrclevy frclevy transactionlevy",
    "fund/fees[kind=transaction_tax]": "取引税 有価証券取引税 transactiontax ftt",
    "fund/fees[kind=other]": """
        その他費用 諸費用 otherfee otherfees othercharges charges secfee secfees miscfee miscfees
        miscellaneousfees secfeeamount regulatoryfee regulatoryfees clearingfee chargesfeesamount
    """,
    "fund/accrued": """
        経過利子 経過利息 accruedinterest accrued stuckzinsen stueckzinsen interetscourus couponcouru
        accruedinterestamount accruedamount accint
    """,
    "fund/net": """
        受渡金額 受渡代金 精算金額 決済金額 差引金額 差引受渡金額 net netamount netmoney settlementamount
        settleamount netconsideration netproceeds netcash netsettlementamount netsettlement netamt
        settlementamt settlementvalue 受渡額 決済代金 精算代金 netto nettobetrag endbetrag ausmachenderbetrag
        montantnet netvalue nettradeamount netcashamount 受渡金額決済損益 finalmoney abrechnungsbetrag
        发生金额
    """,
    "fund/reference": """
        明細番号 明細no 行番号 lineno detailno allocationid allocid
    """,
}


UPLOAD_NAMES: dict[str, str] = {
    "security_name": NAMES["security_name"],
    "block/quantity": "wholequantity",
    "reference": "number",
    **{to: NAMES[to] for to in (f"fund/fees[kind={one}]" for one in ("stamp", "levy", "transaction_tax"))},
    "terms/bond/factor": "ファクター 連動係数 factor poolfactor currentfactor indexratio",
    "terms/bond/days_accrued": "経過日数 daysaccrued accrueddays",
}
"""Names that decide an uploaded column before any guess."""

CONVERSION_NAMES: dict[str, str] = {
    "fund/settlement_currency": NAMES["fund/settlement_currency"],
    "fund/settlement_amount": """
        決済金額 決済代金 円貨受渡金額 円貨決済金額 決済通貨建て金額 settlementamount settleamount
        settlementamt amountinsettlementcurrency
    """,
    "fund/exchange_rate": """
        為替レート 適用為替 為替 exchangerate fxrate fx conversionrate devisenkurs wechselkurs cambio
        wisselkoers tauxchange currencyrate
    """,
}

SIDED_QUANTITIES: dict[str, str] = {
    "buy": """
        買 買付 買数量 買株数 買付数量 買付株数 買額面 buy bought buyqty buyquantity boughtqty qtybought
        quantitybought sharesbought purchased purchases
    """,
    "sell": """
        売 売付 売数量 売株数 売付数量 売付株数 売額面 sell sold sellqty sellquantity soldqty qtysold
        quantitysold sharessold sales
    """,
}
"""Names of quantity columns that also state the side."""

SIDE_OR_OTHER = """
    action actioncode actiontype tradeaction orderaction type transaction transactiontype transactioncode
    tradetype dealtype ordertype activity activitytype operation instruction 区分 取引 取引種別 取引種類
    recordtype typetransaction typeoperation typemutatie transaktionstyp transaktionsart typ tipo
    tipooperazione tipooperacion transactietype orderart auftragsart aktion buchungstext 业务名称
"""
"""Names of a column that is the side if it has B and S. Elsewhere these may mean bond and stock."""

TOTAL_NAMES = ("合計", "総計", "計", "total", "sum", "grandtotal")
"""The names of the block quantity beside a column for each fund."""

COMMISSION_RATES = "手数料率 commrate commissionrate"

FUND_NAMES = "ファンド名 ファンド名称 口座名 fundname accountname portfolioname fondsname"

GROUPS = """
    約定 約定内容 配分 配分比率 比率 諸経費 費用 金額 受渡 ファンド ファンド別 ファンド別数量 trade execution
    alloc allocation allocations weight fund funds fees costs amount amounts
"""
"""Headings above several figures, which state no unit."""

INFORMATIVE_FIGURES = """
    注文数量 注文株数 発注数量 発注株数 残数量 指値 終値 利回り 最終利回り 利率 表面利率 約定時刻 時刻 連番
    項番 行 orderqty orderquantity ordqty orderedqty leavesqty remainingqty limit limitprice limitpx
    stopprice arrivalprice closingprice yield ytm couponrate coupon time tradetime executiontime row line seq
    wkn valor conid version sequence closeprice orderprice targetquantity targetprice benchmarkprice
    注文単価 注文価格 tradecount tradescount fillcount numberoffills
"""
"""Names of numbers that change nothing of an executed trade."""

INFORMATIVE_WORDS = """
    gain gains loss profit pnl pl gl realized realised unrealized realizedgains cashbalance bid ask yield
    costbasis resultat 売買損益 実現損益
"""
"""Words in the names of such numbers."""

AMOUNT_WORDS = """
    amount value proceeds money cash total cost market transaction operation flow betrag wert montant belopp
    importe importo bedrag waarde 金額
"""
FEE_WORDS = """
    fee fees charge charges levy taf nscc ecn finra orf gebuhr gebuhren spesen frais spese kosten gastos
"""
FEE_KINDS = """
    trading transaction handling settlement clearing regulatory reg security exchange other misc add remove
    amount
"""
"""Words of headings that state no unit, and whose meaning the sums must prove. SEC expands to "security"."""

_ENDINGS = {  # common abbreviations of name endings
    **dict.fromkeys(
        ("num", "number", "nbr", "nr", "no", "id", "ref", "reference"), ("no", "id", "ref", "番号")
    ),
    **dict.fromkeys(("cd", "code", "コード"), ("code", "コード")),
    **dict.fromkeys(("dt", "date"), ("date",)),
    **dict.fromkeys(("amt", "amount"), ("amount",)),
    "等": ("",),
}
_ABBREVIATIONS = {
    short: row.split()[0]
    for row in """
        account acct acc acnt; accrued accr; allocation alloc; amount amt; average avg; broker brk brkr bkr;
        code cd; commission comm comms commn commision; counterparty cpty ctpy;
        currency ccy curr cur crcy crncy crrncy curncy; date dt; local loc; type typ; total tot;
        description desc; exchange exc exch; execution exec; id identifier; indicator ind; instrument instr;
        interest int; original orig; portfolio port; price px prc; principal prin; quantity qty;
        security sec scty;
        settlement settle settl sett setl stl sttl stlmt; trade trd; transaction txn trans tran trx
    """.split(";")  # noqa: SIM905 - a table
    for short in row.split()[1:]
}
_JOINABLE = (*_ABBREVIATIONS, *_ABBREVIATIONS.values(), "gross", "net", "lcl")
_COMPOUNDS = {first + last: (first, last) for first in _JOINABLE for last in _JOINABLE}
_LOCAL = re.compile(
    r"\b(?:in )?(?:(?:local|trade) currency(?! code)|local|lcl)\b|"
    r"(?:現地(?:通貨)?|外貨)(?:建て?)?"
)
"""Says that a figure is in the trade's own currency, or a date in the market's time."""
_PARTICLE = re.compile(r" (?:de|du|d|di|del|la|l)(?= )| (?:paid|payee)$")
_FILLER = re.compile(r"(?<=fee) ?\d$| de l\W", re.IGNORECASE)
_NOUN_FIRST = re.compile(r"^(fee|date|amount|quantity) (?:of )?(\w+)$")
_IDENTIFIERS = ("id", "no", "nr", "num", "nbr", "number", "ref", "reference", "key", "time")
_DATE_PATTERN = re.compile(r"\((?:yy|mm|dd)[ymd/. -]+\)", re.IGNORECASE)
_ASIAN = "\u3040-\u9fff\uac00-\ud7af"
_OTHER_LANGUAGE = re.compile(rf"(?<=[{_ASIAN}])[ /(]+(?=[A-Za-z])|(?<=[A-Za-z.])[ /(]+(?=[{_ASIAN}])| / ")
_WORD = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+|[0-9]+|[^\W_A-Za-z0-9]+")
_ACCENTS = re.compile("[\u0300-\u036f]")
_MEANINGS = [
    pair for table in (NAMES, UPLOAD_NAMES, CONVERSION_NAMES, SIDED_QUANTITIES) for pair in table.items()
]
_FIGURES = ("block/", "fund/", "terms/bond/", *SIDED_QUANTITIES)


@lru_cache(maxsize=4096)
def find_meaning(name: str) -> str:
    """Return the meaning of a name that the vocabulary has as a whole, apart from its unit; else ""."""
    words, plain = simplify_name(name)
    exact = (meaning for meaning, names in _MEANINGS if plain in _index_names(names))
    similar = (meaning for meaning, names in _MEANINGS if rank_heading(words, names) is not None)
    return next(exact, "") or next(similar, "")


def is_figure_name(name: str) -> bool:
    """Tell whether a name is wholly that of a quantity, price, amount or rate."""
    return find_meaning(name).startswith(_FIGURES)


def is_named(name: str, *vocabularies: str) -> bool:
    """Tell whether a name, apart from its unit, is in one of this module's lists."""
    return any(rank_heading(simplify_name(name)[0], names) is not None for names in vocabularies)


@lru_cache(maxsize=8192)
def rank_heading(heading: str, names: str) -> int | None:
    """Return the position of a heading among names; None if it is none of them.

    Abbreviations count as the whole words. A heading in two languages must be a name in both.
    """
    known = _index_names(names)
    for parts in ((heading,), split_languages(heading)):
        ranks = [next((known[one] for one in _list_readings(part) if one in known), None) for part in parts]
        if None not in ranks:
            return ranks[0]
    return None


@lru_cache(maxsize=4096)
def split_languages(heading: str) -> tuple[str, ...]:
    """Split a heading such as "数量 Quantity" or "Menge / Quantity"."""
    return tuple(_OTHER_LANGUAGE.split(" ".join(unicodedata.normalize("NFKC", heading).split())))


def split_words(heading: str) -> list[str]:
    """Return a heading's words in lower case: "avg" and "px" for "AvgPx" or "AVGPX"."""
    words = map(str.casefold, _WORD.findall(without_accents(heading)))
    return [part for word in words for part in _COMPOUNDS.get(word, (word,))]


def expand_words(heading: str) -> list[str]:
    """Return a heading's words with abbreviations written out."""
    return [_ABBREVIATIONS.get(word, word) for word in split_words(heading.replace("#", " no"))]


def has_only_words(heading: str, known: str) -> bool:
    """Tell whether all words of a heading are known, apart from the number in "Fee 2"."""
    return set(expand_words(_FILLER.sub(" ", heading))) <= set(known.split())


@lru_cache(maxsize=512)
def _index_names(names: str) -> dict[str, int]:
    return {name: rank for rank, name in reversed(list(enumerate(names.split())))}


@lru_cache(maxsize=4096)
def _list_readings(heading: str) -> tuple[str, ...]:
    """Return the normalized names that a heading may stand for, the most literal first."""
    if not (literal := normalize_name(without_accents(heading))):
        return ()
    words = " ".join(expand_words(_DATE_PATTERN.sub("", heading)))
    plain = _LOCAL.sub("", words)
    reworded = (_PARTICLE.sub("", plain), _NOUN_FIRST.sub(r"\2 \1", plain))
    forms = (literal, *map(normalize_name, (words, plain, words.removeprefix("local "), *reworded)))
    return tuple(dict.fromkeys(one for form in forms for one in (form, *sorted(_list_spellings(form)))))


def is_identifier_name(name: str) -> bool:
    """Tell whether a name says that its numbers identify something, as in "Batch ID", and count nothing."""
    *subject, last = ["", *expand_words(name)]
    is_count = any(word == "share" or find_meaning(word).endswith("quantity") for word in subject)
    return (last in _IDENTIFIERS and any(subject) and not is_count) or last.endswith("番号")


@lru_cache(maxsize=1024)
def normalize_name(name: str) -> str:
    """Normalize a column name: drop spaces and punctuation, and fold width and letter case."""
    return re.sub(r"[\W_]", "", unicodedata.normalize("NFKC", name)).casefold()


@lru_cache(maxsize=1024)
def simplify_name(name: str) -> tuple[str, str]:
    """Return a name without units and accents: as words, and in the form of NAMES."""
    words = without_accents(strip_hints(name))
    return words, normalize_name(words)


def _list_spellings(name: str) -> set[str]:
    """Return the name with synonymous endings: 約定番号 for 約定no."""
    return {
        name.removesuffix(ending) + other
        for ending, others in _ENDINGS.items()
        if name.endswith(ending) and name != ending
        for other in others
    }


def without_accents(name: str) -> str:
    """Remove the accents from Latin letters."""
    return unicodedata.normalize("NFC", _ACCENTS.sub("", unicodedata.normalize("NFKD", name)))
