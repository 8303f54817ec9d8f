api 10 FindCoordinator 0-6 flexible 3+

request
  Key string 0-3                                              # the group, transactional id or share partition whose coordinator is wanted
  KeyType int8 1+ = 0                                         # what the keys are: 0 groups, 1 transactional ids, 2 share partitions
  CoordinatorKeys []string 4+                                 # the groups, transactional ids or share partitions whose coordinators are wanted

response
  ThrottleTimeMs int32 1+ ignorable                           # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0-3                                         # what went wrong, 0 for nothing
  ErrorMessage string 1-3 null 1-3 ignorable                  # the same in words, null where the code says it all
  NodeId int32 0-3                                            # the broker
  Host string 0-3                                             # the host name or address
  Port int32 0-3                                              # the port
  Coordinators []Coordinator 4+                               # one entry a key
    Key string 4+                                             # the group, transactional id or share partition whose coordinator is wanted
    NodeId int32 4+                                           # the broker
    Host string 4+                                            # the host name or address
    Port int32 4+                                             # the port
    ErrorCode error 4+                                        # what went wrong, 0 for nothing
    ErrorMessage string 4+ null 4+ ignorable                  # the same in words, null where the code says it all
