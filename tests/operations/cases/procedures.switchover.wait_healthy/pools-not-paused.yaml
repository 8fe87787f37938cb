facts: {}
refuses:
- did not switch over
- for more than 10 s
