host: haproxy
untried: [node1]
facts: {ConnectionErrors: {10.0.0.12:2380: Connection refused}}
