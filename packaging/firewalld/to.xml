<?xml version="1.0" encoding="utf-8"?>
<policy target="ACCEPT">
  <short>Traffic to RAP tunnels</short>
  <ingress-zone name="ANY"/>
  <egress-zone name="rap"/>
</policy>
