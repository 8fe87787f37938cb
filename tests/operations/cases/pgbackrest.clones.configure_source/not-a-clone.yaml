facts: {FilesAndUnits: {paths: none}}
noop: this cluster is not a clone
