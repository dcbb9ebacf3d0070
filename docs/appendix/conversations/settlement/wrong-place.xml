<?xml version="1.0" encoding="UTF-8"?>
<Document xmlns="urn:iso:std:iso:20022:tech:xsd:sese.024.002.12">
  <SctiesSttlmTxStsAdvc>
    <TxId><AcctOwnrTxId>@</AcctOwnrTxId></TxId>
    <MtchgSts><Umtchd><Rsn><Cd><Cd>DEPT</Cd></Cd></Rsn></Umtchd></MtchgSts>
  </SctiesSttlmTxStsAdvc>
</Document>
