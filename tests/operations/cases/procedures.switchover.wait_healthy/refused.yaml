refused: "cannot switch over: node3 is not streaming"
facts: {}
refuses:
- node3 is not streaming
