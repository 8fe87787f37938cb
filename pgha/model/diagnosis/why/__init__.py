"""What `pgha why` concludes from the journals of all hosts.

+ promotions: when the primary has changed, and which change a user means
+ events: the lines of a journal that matter
+ incident: the events of one change, and how long writes stopped
+ causes: why the old primary was lost
+ report: all that in words
"""
