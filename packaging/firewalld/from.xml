<?xml version="1.0" encoding="utf-8"?>
<policy target="ACCEPT">
  <short>Traffic from RAP tunnels</short>
  <ingress-zone name="rap"/>
  <egress-zone name="ANY"/>
</policy>
