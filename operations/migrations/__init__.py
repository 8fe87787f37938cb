"""What earlier releases have left on hosts. Each module names the last release that did.

A migration is called where its result is needed, since its place in a deploy matters.

Other stored state is handled by the code that reads it:

    0.2  hosts with only firewalld             operations/firewall/
    0.3  votes, passages and terms in etcd     pgha/agents/early_failover/ and site_guard/
    0.3  records without kms_key               pgha/model/settings/stores.py
    0.5  marks in data directories             pgha/agents/common/origin.py
    0.6  records without some fields of roles  pgha/model/deploy/record.py
"""
