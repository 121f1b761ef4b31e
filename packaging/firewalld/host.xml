<?xml version="1.0" encoding="utf-8"?>
<policy target="CONTINUE" priority="30000">
  <short>Traffic from RAP users to their subnet router</short>
  <description>Lets users reach this host at its address in a granted subnet. An exit node refuses these destinations, and a client receives packets only for its tunnel address. The rules of the zone rap take precedence.</description>
  <ingress-zone name="rap"/>
  <egress-zone name="HOST"/>
  <rule family="ipv4"><source address="198.18.0.0/15"/><destination address="10.0.0.0/8"/><accept/></rule>
  <rule family="ipv4"><source address="198.18.0.0/15"/><destination address="100.64.0.0/10"/><accept/></rule>
  <rule family="ipv4"><source address="198.18.0.0/15"/><destination address="172.16.0.0/12"/><accept/></rule>
  <rule family="ipv4"><source address="198.18.0.0/15"/><destination address="192.168.0.0/16"/><accept/></rule>
  <rule family="ipv6">
    <source address="fd72:6170:7670:6e00::/64"/><destination address="fd72:6170:7670:6e00::/64" invert="true"/><accept/>
  </rule>
</policy>
