<?xml version="1.0" encoding="utf-8"?>
<zone>
  <short>RAP</short>
  <description>RAP tunnel interfaces. RAP's own firewall rules control which traffic is forwarded through them.</description>
  <interface name="rap+"/>
</zone>
