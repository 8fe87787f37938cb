# A test host that accepts one SSH key from its first start, as a box of Vagrant does.
ARG BASE
FROM ${BASE}
ARG KEY
RUN install -d -m 700 -o deploy -g deploy /home/deploy/.ssh \
    && echo "$KEY" >/home/deploy/.ssh/authorized_keys
