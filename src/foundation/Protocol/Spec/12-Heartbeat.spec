api 12 Heartbeat 0-4 flexible 4+

request
  GroupId string 0+                                           # the consumer group
  GenerationId int32 0+                                       # the generation that the member knows
  MemberId string 0+                                          # the member, as the coordinator named it
  GroupInstanceId string 3+ null 3+ = null                    # the name of a static member, null for a dynamic one (KIP-345)

response
  ThrottleTimeMs int32 1+ ignorable                           # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
