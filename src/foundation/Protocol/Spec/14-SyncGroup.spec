api 14 SyncGroup 0-5 flexible 4+

request
  GroupId string 0+                                           # the consumer group
  GenerationId int32 0+                                       # the generation that the member knows
  MemberId string 0+                                          # the member, as the coordinator named it
  GroupInstanceId string 3+ null 3+ = null                    # the name of a static member, null for a dynamic one (KIP-345)
  ProtocolType string 5+ null 5+ = null ignorable             # what kind of group, such as consumer; null where it is not said
  ProtocolName string 5+ null 5+ = null ignorable             # the assignor that was chosen, null where it is not said
  Assignments []SyncGroupRequestAssignment 0+                 # who gets what, sent by the leader alone; empty from the others
    MemberId string 0+                                        # the member, as the coordinator named it
    Assignment bytes 0+                                       # the member's share, in bytes only clients understand

response
  ThrottleTimeMs int32 1+ ignorable                           # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  ProtocolType string 5+ null 5+ = null ignorable             # what kind of group, such as consumer; null where it is not said
  ProtocolName string 5+ null 5+ = null ignorable             # the assignor that was chosen, null where it is not said
  Assignment bytes 0+                                         # the member's share, in bytes only clients understand
