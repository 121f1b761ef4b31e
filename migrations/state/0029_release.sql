-- What this release adds to the state, a paragraph for each matter.

-- Whether the hosts of a network see people behind one address, or each with an address of their own.
ALTER TABLE vpn_connections ADD COLUMN nat TEXT; -- off; NULL: on
