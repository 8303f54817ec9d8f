api 16 ListGroups 0-5 flexible 3+

request
  StatesFilter []string 4+                                    # states of which groups are wanted, empty for all
  TypesFilter []string 5+                                     # types of which groups are wanted, such as classic or consumer; empty for all

response
  ThrottleTimeMs int32 1+ ignorable                           # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  Groups []ListedGroup 0+                                     # one entry a group
    GroupId string 0+                                         # the group
    ProtocolType string 0+                                    # what kind of group, such as consumer
    GroupState string 4+ ignorable                            # the group's state in words, such as Stable or Empty
    GroupType string 5+ ignorable                             # the group's type in words, such as classic or consumer
