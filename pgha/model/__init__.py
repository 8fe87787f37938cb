"""What the cluster should be: pure Python that never imports pyinfra."""
