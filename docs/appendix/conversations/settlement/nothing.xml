<?xml version="1.0" encoding="UTF-8"?>
<Document xmlns="urn:iso:std:iso:20022:tech:xsd:sese.024.002.12">
  <SctiesSttlmTxStsAdvc>
    <TxId><AcctOwnrTxId>YC20261113000017</AcctOwnrTxId></TxId>
    <PrcgSts><AckdAccptd><NoSpcfdRsn>NORE</NoSpcfdRsn></AckdAccptd></PrcgSts>
  </SctiesSttlmTxStsAdvc>
</Document>
