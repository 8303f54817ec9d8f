api 76 ShareGroupHeartbeat 1-1 flexible 0+

request
  GroupId string 0+                                           # the share group
  MemberId string 0+                                          # the member, by an id that it chose for its life
  MemberEpoch int32 0+                                        # the epoch that the member knows; 0 to join, -1 to leave
  RackId string 0+ null 0+ = null                             # where the member is, null for no change since its last heartbeat
  SubscribedTopicNames []string 0+ null 0+ = null             # the topics the member subscribes to, null for no change since its last heartbeat

response
  struct TopicPartitions 0+                                   # partitions of one topic
    TopicId uuid 0+                                           # the topic's id
    Partitions []int32 0+                                     # the partitions, from 0
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  ErrorMessage string 0+ null 0+ = null                       # the same in words, null where the code says it all
  MemberId string 0+ null 0+ = null                           # the member, null on an error
  MemberEpoch int32 0+                                        # the epoch of the member: which assignment it has come to
  HeartbeatIntervalMs int32 0+                                # in how many ms the next heartbeat is wanted
  Assignment Assignment 0+ null 0+ = null                     # what the member is to have, null for no change
    TopicPartitions []TopicPartitions 0+                      # partitions by topic
