arguments: {role: primary, content: "#!/bin/sh\n"}
commands:
- create /var/lib/pgha-adopt root:root 700
- find /var/lib/pgha-adopt -mindepth 1 ! -path /var/lib/pgha-adopt/not-adopted -delete
- write /var/lib/pgha-adopt/not-adopted root:root 644
- write /var/lib/pgha-adopt/role.primary root:root 644
- write /var/lib/pgha-adopt/run root:root 700
