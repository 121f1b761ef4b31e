# RAP's only change to ngtcp2, for lib/ngtcp2_strm.c. fabric_flow_test fails without it.
#
# ngtcp2 closes a connection when 8,000 lost frames of one stream wait for retransmission. The largest stream window holds
# 22,000 packets, and a short outage loses them all. The limits on received data stay as they are.
s/\(ngtcp2_ksl_len(strm->tx.streamfrq) >=\) 8000/\1 32000/
