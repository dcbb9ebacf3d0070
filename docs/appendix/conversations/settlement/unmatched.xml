<?xml version="1.0" encoding="UTF-8"?>
<Document xmlns="urn:iso:std:iso:20022:tech:xsd:sese.024.002.12">
  <SctiesSttlmTxStsAdvc>
    <TxId><AcctOwnrTxId>@</AcctOwnrTxId></TxId>
    <MtchgSts><Umtchd><Rsn><Cd><Cd>DMON</Cd></Cd><AddtlRsnInf>Counterparty has JPY 1200500</AddtlRsnInf></Rsn></Umtchd></MtchgSts>
  </SctiesSttlmTxStsAdvc>
</Document>
