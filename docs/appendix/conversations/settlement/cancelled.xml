<?xml version="1.0" encoding="UTF-8"?>
<Document xmlns="urn:iso:std:iso:20022:tech:xsd:sese.027.001.09">
  <SctiesTxCxlReqStsAdvc>
    <CxlReqRef>@</CxlReqRef>
    <PrcgSts><Canc><NoSpcfdRsn>NORE</NoSpcfdRsn></Canc></PrcgSts>
  </SctiesTxCxlReqStsAdvc>
</Document>
