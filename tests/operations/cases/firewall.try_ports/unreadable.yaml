untried: [node1]
facts: {ConnectionErrors: null}
refuses: [could not try connections from node1]
