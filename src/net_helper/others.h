/* Other programs' firewall: Docker and ufw have iptables drop what is forwarded and that none of their rules knows. A table of ours cannot
 * overrule that, so two rules go behind the last one of theirs: what they decide stays as it is, and only the rest passes if it is for, or
 * from, a tunnel. */
#ifndef RAP_NET_OTHERS_H
#define RAP_NET_OTHERS_H

/* For this tunnel, from now on. */
void others_begin(const char *tun);
/* Treats ip6tables likewise from now on. */
void others_include_ipv6(void);
/* Readable when somebody changed rules; -1: none. */
int others_changes(void);
/* What is due. How long to wait, `wait` (-1: for ever) at most. */
int others_look(int wait);
/* Takes the rules back. */
void others_end(void);
/* Those for every tunnel: what has one adds them again. */
void others_tidy(void);

#endif
