<?xml version="1.0" encoding="UTF-8"?>
<Document xmlns="urn:iso:std:iso:20022:tech:xsd:sese.025.002.11">
  <SctiesSttlmTxConf>
    <TxIdDtls>
      <AcctOwnrTxId>@</AcctOwnrTxId>
      <SctiesMvmntTp>RECE</SctiesMvmntTp>
      <Pmt>APMT</Pmt>
    </TxIdDtls>
    <AddtlParams><PrtlSttlm>PARC</PrtlSttlm></AddtlParams>
    <TradDtls>
      <SttlmDt><Dt><Dt>2026-11-17</Dt></Dt></SttlmDt>
      <FctvSttlmDt><Dt><Dt>2026-11-17</Dt></Dt></FctvSttlmDt>
    </TradDtls>
    <FinInstrmId><ISIN>JP3633400001</ISIN></FinInstrmId>
    <QtyAndAcctDtls>
      <SttldQty><Qty><Unit>600</Unit></Qty></SttldQty>
      <PrevslySttldQty><Unit>400</Unit></PrevslySttldQty>
      <SfkpgAcct><Id>7654321</Id></SfkpgAcct>
    </QtyAndAcctDtls>
    <SttlmParams><SctiesTxTp><Cd>TRAD</Cd></SctiesTxTp></SttlmParams>
    <SttldAmt><Amt Ccy="JPY">720000</Amt><CdtDbtInd>DBIT</CdtDbtInd></SttldAmt>
  </SctiesSttlmTxConf>
</Document>
