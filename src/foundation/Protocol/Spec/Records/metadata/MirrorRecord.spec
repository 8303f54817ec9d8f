record 1002 MirrorRecord 0 flexible 0+
  Name string 0+                                              # the mirror
  SourceClusterId string 0+                                   # the cluster that it follows
  IsPaused bool 0+                                            # whether an operator has paused all of it
  Owner string 0+ null 0+ = null                              # who last started or changed it; null without an authorizer
  OwnerProblem string 0+ null 0+ = null                       # why it waits for an owner, null if it does not
  Settings []Setting 0+                                       # one entry a setting
    Name string 0+                                            # the setting
    Value string 0+                                           # its value
  DeletedTopics []string 0+                                   # the topics that were deleted here, and are not created again
  Connectors []Connector 0+                                   # the connectors that the mirror has created
    Name string 0+                                            # the connector
    State int8 0+                                             # a CopiedConnectorState
