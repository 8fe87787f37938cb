host: pgbackrest
arguments:
  version: 19
peers:
  node1:
    PatroniStatus:
      node1: leader
      node2: streaming synchronous
      node3: streaming synchronous
    CodeInUpgrade: ["app: public.f(integer) in table public.t"]
refuses:
- pg_upgrade could run code of other roles as the superuser
- "app: public.f(integer) in table public.t"
