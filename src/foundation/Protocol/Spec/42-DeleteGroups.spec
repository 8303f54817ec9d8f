api 42 DeleteGroups 0-2 flexible 2+

request
  GroupsNames []string 0+                                     # the groups to delete

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  Results []DeletableGroupResult 0+                           # one entry a thing asked for
    GroupId string 0+                                         # the group
    ErrorCode error 0+                                        # what went wrong, 0 for nothing
