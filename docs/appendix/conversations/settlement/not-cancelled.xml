<?xml version="1.0" encoding="UTF-8"?>
<Document xmlns="urn:iso:std:iso:20022:tech:xsd:sese.027.001.09">
  <SctiesTxCxlReqStsAdvc>
    <CxlReqRef>@</CxlReqRef>
    <PrcgSts><Dnd><Rsn><Cd><Cd>DPRG</Cd></Cd></Rsn></Dnd></PrcgSts>
  </SctiesTxCxlReqStsAdvc>
</Document>
