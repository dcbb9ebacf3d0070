"""Column names used in Japan and elsewhere for the fields of a trade, by canonical meaning.

The names are normalized: no spaces, punctuation or accents, and width and letter case are folded.
"""

OTHER_DATES = """
    注文日 発注日 受注日 注文年月日 発注年月日 作成日 入力日 登録日 更新日 送信日 処理日 orderdate orddate
    ordereddate created creationdate createdate entrydate inputdate updated updatedate sentdate reportdate
    orderdatum auftragsdatum dateordre datedordre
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

ROW_NUMBERS = "no nr 番号"
"""Names of a trade number that may only count the rows of one file. Any other name of one goes first."""

WHOLE_ONLY = "trade order old original previous earlier sens nombre"
"""Names that mean something else beside another word: "Trade Time" is no trade number."""

NAMES: dict[str, str] = {
    "reference": """
        取引参照番号 参照番号 取引番号 約定番号 約定管理番号 管理番号 伝票番号 整理番号 id ref reference
        refno trade traderef tradereference tradeid tradeno tradenumber dealid dealno dealref
        transactionid transactionref ourref ourreference uniqueid externalid ticket ticketno
        confirmationno transactionno transno tranno txnid txnno trxid trxno tradekey dealkey
        blockid blockno blockref blockreference ブロック番号 no nr 番号
        referenz referenznummer geschaftsnummer geschaeftsnummer abschlussnummer numerooperation
    """,
    "action": """
        処理区分 訂正区分 新規訂正区分 新規取消区分 データ種別 赤黒区分 action actioncode function
        transactiontype messagetype operation newcancel updatetype
    """,
    "earlier": """
        元伝票番号 元管理番号 原伝票番号
        元参照番号 元取引参照番号 元取引番号 元番号 訂正元番号 取消元番号 旧番号 old oldref previous
        previousref previousreference original originalref originalreference earlier earlierreference
        relatedreference replaces
    """,
    "links[kind=client_order]/value": """
        注文番号 発注番号 オーダー番号 委託注文番号 order orderid orderno ordernumber orderref clordid
        clientorderid ordernummer auftragsnummer numeroordre
    """,
    "broker": """
        証券会社コード 証券会社 証券会社bic 証券会社lei 会員番号 会員コード 取引参加者コード
        ブローカーコード ブローカー broker brokercode brokerid brokerbic brokerlei executingbroker dealer
        execbroker execbrokercode executionbroker 執行証券会社 makler courtier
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
        売買区分 売買 売買別 取引区分 bs buysell buyorsell side direction buysellindicator
        kaufverkauf geschaftsart geschaeftsart richtung seite sens achatvente
    """,
    "terms/instrument/isin": """
        isin isinコード isincode isinno codeisin
    """,
    "terms/instrument": """
        銘柄コード 銘柄 証券コード 銘柄番号 コード code securitycode security securityid stockcode stock
        symbol ticker localcode instrument ric riccode bloomberg bloombergcode bloombergticker bbgticker
        wertpapier titre codevaleur
    """,
    "terms/trade_date": """
        約定日 約定年月日 取引日 売買日 売買年月日 tradedate traded dealdate executiondate trddate td date
        handelstag handelsdatum schlusstag abschlussdatum ausfuhrungstag datum datedenegociation
        datenegociation datedoperation dateoperation datedexecution
    """,
    "terms/settlement_date": """
        受渡日 受渡年月日 受渡予定日 決済日 決済年月日 settlementdate settledate settles settdate
        valuedate deliverydate sd stldate contractualsettlementdate contractualsettledate
        valuta valutadatum valutatag erfullungstag abwicklungsdatum datedereglement datereglement datedevaleur
        datevaleur
    """,
    "terms/venue": """
        市場 市場コード 取引所 取引所コード market exchange mic venue placeoftrade borse boerse handelsplatz
        marche bourse
    """,
    "currency": """
        通貨 通貨コード 決済通貨 ccy currency cur currencycode wahrung waehrung whg devise monnaie
    """,
    "block/quantity": """
        合計数量 総数量 合計株数 総株数 約定株数合計 約定数量合計 totalquantity totalqty blockquantity
        blockqty totalshares executedquantity executedqty execqty execquantity filledqty filledquantity
        filledshares cumqty gesamtmenge gesamtstuckzahl quantitetotale quantiteexecutee
    """,
    "block/price": """
        平均単価 平均約定単価 約定単価 約定値段 単価 averageprice avgprice avgpx price px dealprice
        unitprice tradeprice executionprice cleanprice execprice fillprice kurs preis durchschnittskurs
        ausfuhrungskurs prix cours prixmoyen coursmoyen prixunitaire
    """,
    "remarks": """
        備考 摘要 メモ remarks remark comment comments memo note notes narrative bemerkung kommentar remarque
        commentaire
    """,
    "fund/account/code": """
        ファンドコード ファンド ファンド番号 口座コード 口座番号 口座 信託口座番号 fund fundcode fundid
        account accountno accountcode accountid accountnumber acct portfolio portfoliocode subaccount
        fonds depot depotnummer konto kontonummer compte portefeuille
    """,
    "fund/quantity": """
        数量 株数 口数 約定数量 約定株数 ファンド数量 quantity qty shares units nominal fundquantity
        allocatedquantity faceamount facevalue nominalamount nominalvalue paramount 額面 額面金額 allocqty
        allocquantity allocatedqty allocationqty allocationquantity allocshares allocatedshares fundqty
        tradeqty tradequantity 配分数量 配分株数 stuck stueck stuckzahl stueckzahl menge anzahl nominale
        quantite qte nombre nombredetitres
    """,
    "fund/gross": """
        約定代金 約定金額 売買代金 gross grossamount principal principalamount consideration tradeamount
        kurswert brutto bruttobetrag brut montantbrut
    """,
    "fund/commission": """
        手数料 委託手数料 売買手数料 売買委託手数料 commission comm commissionamount brokerage provision
        courtage kommission
    """,
    "fund/consumption_tax": """
        消費税 消費税額 手数料消費税 tax consumptiontax vat gst salestax taxamount mwst ust
        mehrwertsteuer tva
    """,
    "fund/fees[kind=exchange]": """
        取引所手数料 exchangefee exchangefees
    """,
    "fund/fees[kind=other]": """
        その他費用 諸費用 otherfee otherfees othercharges charges
    """,
    "fund/accrued": """
        経過利子 経過利息 accruedinterest accrued stuckzinsen stueckzinsen interetscourus couponcouru
    """,
    "fund/net": """
        受渡金額 受渡代金 精算金額 決済金額 差引金額 差引受渡金額 net netamount netmoney settlementamount
        settleamount netconsideration netproceeds proceeds netcash netsettlementamount netsettlement netamt
        settlementamt settlementvalue 受渡額 決済代金 精算代金 netto nettobetrag endbetrag
        ausmachenderbetrag montantnet
    """,
    "fund/reference": """
        明細番号 明細no 行番号 lineno detailno allocationid allocid
    """,
}
