api 13 LeaveGroup 0-5 flexible 4+

request
  GroupId string 0+                                           # the consumer group
  MemberId string 0-2                                         # the member, as the coordinator named it
  Members []MemberIdentity 3+                                 # one entry a member
    MemberId string 3+                                        # the member, as the coordinator named it
    GroupInstanceId string 3+ null 3+ = null                  # the name of a static member, null for a dynamic one (KIP-345)
    Reason string 5+ null 5+ = null ignorable                 # why, for people to read; null where it is not said

response
  ThrottleTimeMs int32 1+ ignorable                           # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  Members []MemberResponse 3+                                 # one entry a member
    MemberId string 3+                                        # the member, as the coordinator named it
    GroupInstanceId string 3+ null 3+                         # the name of a static member, null for a dynamic one (KIP-345)
    ErrorCode error 3+                                        # what went wrong, 0 for nothing
