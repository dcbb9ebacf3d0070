<?xml version="1.0" encoding="UTF-8"?>
<Document xmlns="urn:iso:std:iso:20022:tech:xsd:sese.025.002.11">
  <SctiesSttlmTxConf>
    <TxIdDtls>
      <AcctOwnrTxId>@</AcctOwnrTxId>
      <SctiesMvmntTp>RECE</SctiesMvmntTp>
      <Pmt>APMT</Pmt>
    </TxIdDtls>
    <AddtlParams><PrtlSttlm>PAIN</PrtlSttlm></AddtlParams>
    <TradDtls>
      <SttlmDt><Dt><Dt>2026-11-17</Dt></Dt></SttlmDt>
      <FctvSttlmDt><Dt><Dt>2026-11-17</Dt></Dt></FctvSttlmDt>
    </TradDtls>
    <FinInstrmId><ISIN>JP3633400001</ISIN></FinInstrmId>
    <QtyAndAcctDtls>
      <SttldQty><Qty><Unit>400</Unit></Qty></SttldQty>
      <RmngToBeSttldQty><Unit>600</Unit></RmngToBeSttldQty>
      <SfkpgAcct><Id>7654321</Id></SfkpgAcct>
    </QtyAndAcctDtls>
    <SttlmParams><SctiesTxTp><Cd>TRAD</Cd></SctiesTxTp></SttlmParams>
    <SttldAmt><Amt Ccy="JPY">480000</Amt><CdtDbtInd>DBIT</CdtDbtInd></SttldAmt>
  </SctiesSttlmTxConf>
</Document>
